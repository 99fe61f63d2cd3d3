/**
 * @module
 * Computes when a day starts in a time zone, including days with a daylight saving transition.
 */
import { assert } from "./assert.ts";
import { boundedCache } from "./bounded-cache.ts";

const DAY_MS = 86_400_000;

const validTimeZones = boundedCache<true>({ entriesMax: 1_000, ttlMs: DAY_MS });

/** Caches valid names, because a policy that is chosen per request is validated on every request. */
export function isTimeZone(name: string): boolean {
  try {
    if (validTimeZones.get(name, 0) === undefined) createOffsetLookup(name);
    validTimeZones.set(name, true, 0);
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

/** Three letters, unless the IANA database has that name. */
const NON_IANA_NAME = /^(?!(UTC|UCT|GMT|[CEMW]ET|[EHM]ST|PRC|RO[CK])$)[A-Z]{3}$/i;

/**
 * For a name that `Intl` accepts although it is no IANA name, returns the zone that it takes it for. That is rarely the
 * intended one: `BST` is Bangladesh, not British Summer Time. Nothing is created with such a name, but what is already stored
 * with one stays in that zone.
 */
export function resolveAbbreviation(timeZone: unknown): string | undefined {
  if (typeof timeZone !== "string" || !NON_IANA_NAME.test(timeZone) || !isTimeZone(timeZone))
    return undefined;
  return new Intl.DateTimeFormat("en-US", { timeZone }).resolvedOptions().timeZone;
}

/** The rest of a sentence that rejects such a name, or undefined for any other. */
export function abbreviationProblem(timeZone: unknown): string | undefined {
  const zone = resolveAbbreviation(timeZone);
  return (
    zone &&
    `must be an IANA time zone, such as Europe/London. ${timeZone} is not one, and would mean ${zone}`
  );
}

/** Returns a time zone's UTC offset at the given time, in milliseconds. */
type OffsetAt = (atMs: number) => number;

const OFFSET = /^GMT(?:([+-])(\d+):(\d+)(?::(\d+))?)?$/;

/** @throws RangeError when there is no such time zone */
export function createOffsetLookup(timeZone: string): OffsetAt {
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  return (atMs) => {
    const parts = format.formatToParts(atMs);
    const match = OFFSET.exec(parts.find(({ type }) => type === "timeZoneName")?.value ?? "");
    assert(match !== null, "the offset of a time zone is written as GMT+01:00");
    const [, sign, hours = 0, minutes = 0, seconds = 0] = match;
    const offsetMs = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000;
    return sign === "-" ? -offsetMs : offsetMs;
  };
}

/** No time zone has a larger UTC offset. */
const OFFSET_MS_MAX = 16 * 60 * 60 * 1_000;

/**
 * Returns the time at which a local day starts.
 *
 * @param midnightMs the start of the same date in UTC
 */
export function startOfDay(midnightMs: number, offsetAt: OffsetAt): number {
  let [beforeMs, afterMs] = [midnightMs - OFFSET_MS_MAX, midnightMs + OFFSET_MS_MAX];
  // The two offsets differ if the clocks change on this day. If they go back across midnight, midnight occurs twice,
  // and the first occurrence counts.
  const offsets = [offsetAt(beforeMs), offsetAt(afterMs)].sort((a, b) => b - a);
  const offset = offsets.find((ms) => offsetAt(midnightMs - ms) === ms);
  if (offset !== undefined) return midnightMs - offset;
  // The clocks skip midnight, so the day starts at the transition. Find it by binary search.
  while (afterMs - beforeMs > 1) {
    const middleMs = Math.floor((beforeMs + afterMs) / 2);
    if (middleMs + offsetAt(middleMs) < midnightMs) beforeMs = middleMs;
    else afterMs = middleMs;
  }
  return afterMs;
}
