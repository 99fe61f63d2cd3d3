/**
 * @module
 * When the days of a time zone begin, also those on which clocks are set.
 */
import { assert } from "./assert.ts";
import { boundedCache } from "./bounded-cache.ts";

const DAY_MS = 86_400_000;

const zones = boundedCache<true>({ entriesMax: 1_000, ttlMs: DAY_MS });

/** From memory after the first time, because policies that are chosen for each request are checked each time. */
export function isTimeZone(name: string): boolean {
  try {
    if (zones.get(name, 0) === undefined) offsetsOf(name);
    zones.set(name, true, 0);
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

/** By how many milliseconds the clocks of a time zone are ahead of UTC. */
type OffsetAt = (atMs: number) => number;

const OFFSET = /^GMT(?:([+-])(\d+):(\d+)(?::(\d+))?)?$/;

/** @throws RangeError when there is no such time zone */
export function offsetsOf(timeZone: string): OffsetAt {
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  return (atMs) => {
    const parts = format.formatToParts(atMs);
    const found = OFFSET.exec(parts.find(({ type }) => type === "timeZoneName")?.value ?? "");
    assert(found !== null, "the offset of a time zone is written as GMT+01:00");
    const [, sign, hours = 0, minutes = 0, seconds = 0] = found;
    const offsetMs = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000;
    return sign === "-" ? -offsetMs : offsetMs;
  };
}

/** No clock is further from UTC. */
const OFFSET_MS_MAX = 16 * 60 * 60 * 1_000;

/**
 * The instant at which a local day begins.
 *
 * @param midnightMs when it begins in UTC
 */
export function startOfDay(midnightMs: number, offsetAt: OffsetAt): number {
  let [beforeMs, afterMs] = [midnightMs - OFFSET_MS_MAX, midnightMs + OFFSET_MS_MAX];
  // Two, if clocks are set on this day. When they are set back over midnight, it comes twice: the first one counts.
  const offsets = [offsetAt(beforeMs), offsetAt(afterMs)].sort((a, b) => b - a);
  const offset = offsets.find((ms) => offsetAt(midnightMs - ms) === ms);
  if (offset !== undefined) return midnightMs - offset;
  // They are set ahead over midnight. The day begins at that moment.
  while (afterMs - beforeMs > 1) {
    const middleMs = Math.floor((beforeMs + afterMs) / 2);
    if (middleMs + offsetAt(middleMs) < midnightMs) beforeMs = middleMs;
    else afterMs = middleMs;
  }
  return afterMs;
}
