/**
 * @module
 * Measures the cost of a call at the stores, not in the code that makes it.
 */
import type { Redis } from "ioredis";
import { countBilledCommands } from "../../../shared/redis/billed-commands.ts";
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

/** Counts the billed commands that Redis has run since it started. */
export async function commandsSoFar(direct: Redis): Promise<number> {
  return countBilledCommands(await direct.info("commandstats"));
}

/** Counts the commands that Redis runs during `work`. */
export async function countCommands(direct: Redis, work: () => Promise<unknown>): Promise<number> {
  const before = await commandsSoFar(direct);
  await work();
  return (await commandsSoFar(direct)) - before;
}
