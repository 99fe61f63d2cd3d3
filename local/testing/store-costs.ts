/**
 * @module
 * Measures the cost of a call at the stores, not in the code that makes it.
 */
import type { Redis } from "ioredis";
import type { TestRedis } from "./stores.ts";

/** Requests that have arrived at the HTTP endpoint of the store. */
export async function tripsOf(redis: TestRedis, work: () => Promise<unknown>): Promise<number> {
  const count = () =>
    Object.values(redis.http.counters()).reduce((sum, { requests }) => sum + requests, 0);
  const before = count();
  await work();
  return count() - before;
}

/** Asked by this module, and by redis-http to see which keys a command of a script takes and how many entries are pending. */
const NOT_BILLED = ["info", "command|getkeys", "xinfo|consumers"];

/** Commands that Redis has run since it started, those inside scripts included. */
export async function commandsSoFar(direct: Redis): Promise<number> {
  const stats = await direct.info("commandstats");
  const lines = [...stats.matchAll(/^cmdstat_([^:]+):calls=(\d+)/gm)];
  return lines.reduce(
    (sum, [, name = "", n]) => (NOT_BILLED.includes(name) ? sum : sum + Number(n)),
    0,
  );
}

/** Commands that Redis ran for this work. */
export async function commandsOf(direct: Redis, work: () => Promise<unknown>): Promise<number> {
  const before = await commandsSoFar(direct);
  await work();
  return (await commandsSoFar(direct)) - before;
}
