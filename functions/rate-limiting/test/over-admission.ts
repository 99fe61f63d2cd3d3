/**
 * @module
 * Sends the same bursts of checks through every algorithm, and counts what passes: the README's table.
 */
import type { Random } from "../../../shared/kernel/time.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { check } from "../check.ts";
import type { Algorithm } from "../policy.ts";
import { createFixture, definitionOf } from "./fixture.ts";
import { withFrozenClock } from "./stores/frozen-clock.ts";

const LIMIT = 100;
const WINDOW_MS = 60_000;
const CHECKS = 1_000;
/** Difference between the clocks of two isolates that take turns. */
const APART_MS = 5_000;
const START_MS = 1_800_000_000_000;

const VARIANTS = [
  ["gcra", 100],
  ["gcra", 10],
  ["fixed-window", 100],
  ["sliding-window", 100],
  ["token-bucket", 100],
] as const satisfies readonly (readonly [Algorithm, number])[];

/** The times of the checks: bursts of up to 150, with 1 to 41 seconds between their starts. */
function arrivalsOf(random: Random): number[] {
  const all: number[] = [];
  for (let atMs = START_MS; all.length < CHECKS; atMs += 1_000 + Math.floor(random() * 40_000)) {
    const burst = 1 + Math.floor(random() * 150);
    for (let n = 0; n < burst && all.length < CHECKS; n += 1) all.push(atMs + n * 10);
  }
  return all;
}

interface Counted {
  readonly passed: number;
  /** The most that passed in any interval as long as a window. */
  readonly mostInAWindow: number;
}

export interface OverAdmissionOptions {
  readonly database: { readonly url: string; readonly token: string };
  /** The same database without HTTP, because this makes ten thousand checks. */
  readonly redis: RedisPort;
  readonly random: Random;
  /** Stops the clock that the SDK reads. */
  readonly setNow: (nowMs: number) => void;
}

export async function overAdmissionTable(options: OverAdmissionOptions): Promise<string> {
  const arrivals = arrivalsOf(options.random);
  const rows: string[] = [];
  for (const [algorithm, burst] of VARIANTS) {
    const together = await countPassed(options, arrivals, { algorithm, burst, apartMs: 0 });
    const apart = await countPassed(options, arrivals, { algorithm, burst, apartMs: APART_MS });
    rows.push(
      `| \`${algorithm}\` | ${burst} | ${together.passed} | ${together.mostInAWindow} | ${apart.passed} | ${apart.mostInAWindow} |`,
    );
  }
  return rows.join("\n");
}

interface Variant {
  readonly algorithm: Algorithm;
  readonly burst: number;
  readonly apartMs: number;
}

async function countPassed(
  { database, redis, setNow }: OverAdmissionOptions,
  arrivals: readonly number[],
  { algorithm, burst, apartMs }: Variant,
): Promise<Counted> {
  let storeNowMs = 0;
  const fixture = createFixture(database, {
    wrap: () => withFrozenClock(redis, () => storeNowMs),
  });
  const definition = definitionOf({ algorithm, limit: LIMIT, windowMs: WINDOW_MS, burst });
  const policy = { name: algorithm, revision: 1, ...definition };
  const passed: number[] = [];
  for (const [index, atMs] of arrivals.entries()) {
    storeNowMs = atMs;
    setNow(atMs + (index % 2 === 0 ? apartMs / 2 : -apartMs / 2));
    const access = { ...fixture.request(), blocked: NO_MEMORY };
    const decision = await check(access, [{ policy, key: "ann", cost: 1 }]);
    if (decision.kind === "judged" && decision.allowed) passed.push(atMs);
  }
  const most = passed.map(
    (from, i) => passed.slice(i).filter((at) => at < from + WINDOW_MS).length,
  );
  return { passed: passed.length, mostInAWindow: Math.max(...most) };
}

const NO_MEMORY = { get: () => undefined, set: () => undefined, delete: () => undefined };
