/**
 * @module
 * The timeout for one of several Redis nodes that has never responded to this isolate. By itself it would get the generous
 * initial timeout on every call. But if the others are nearby, it is more likely dead than distant, and there is an alternative.
 */
import type { RedisDatabase } from "../../shared/redis/upstash.ts";

type Measured = Pick<RedisDatabase, "roundTrip">;

/**
 * The `timeoutMaxMs` for a call to the database `name` with this `timeoutMs`. Infinity if that database has been measured, or
 * if no other one has.
 */
export function timeoutMaxAmong(
  databases: ReadonlyMap<string, Measured>,
  name: string,
  timeoutMs: number,
): number {
  if (databases.get(name)?.roundTrip.smoothedMs() !== null) return Number.POSITIVE_INFINITY;
  const known = [...databases]
    // The main database may be in another region than the nodes.
    .filter(([other, { roundTrip }]) => other !== "redis" && roundTrip.smoothedMs() !== null)
    .map(([, { roundTrip }]) => roundTrip.timeoutMs());
  return known.length === 0 ? Number.POSITIVE_INFINITY : Math.max(timeoutMs, ...known);
}
