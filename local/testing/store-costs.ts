/**
 * @module
 * Measures the cost of a call at the stores, not in the code that makes it.
 */
import type { Redis } from "ioredis";
import type { TestRedis } from "./stores.ts";

/** Counts the requests that reach the store's HTTP endpoint during `work`. */
export async function countRoundTrips(
  redis: TestRedis,
  work: () => Promise<unknown>,
): Promise<number> {
  const count = () =>
    Object.values(redis.http.counters()).reduce((sum, { requests }) => sum + requests, 0);
  const before = count();
  await work();
  return count() - before;
}

/**
 * Commands that only this module and the emulator send. The emulator uses them to find a command's keys and to count
 * pending entries.
 */
const NOT_BILLED = ["info", "command|getkeys", "xinfo|consumers"];

/** Counts the commands that Redis has run since it started, including those inside scripts. */
export async function commandsSoFar(direct: Redis): Promise<number> {
  const stats = await direct.info("commandstats");
  const lines = [...stats.matchAll(/^cmdstat_([^:]+):calls=(\d+)/gm)];
  return lines.reduce(
    (sum, [, name = "", n]) => (NOT_BILLED.includes(name) ? sum : sum + Number(n)),
    0,
  );
}

/** Counts the commands that Redis runs during `work`. */
export async function countCommands(direct: Redis, work: () => Promise<unknown>): Promise<number> {
  const before = await commandsSoFar(direct);
  await work();
  return (await commandsSoFar(direct)) - before;
}
