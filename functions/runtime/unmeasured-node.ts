/**
 * @module
 * Caps the timeout for a Redis node that has never responded to this isolate. Otherwise it would get the generous
 * initial timeout on every call. If the other nodes are nearby, it is more likely dead than distant, and another node
 * can serve the call.
 */
import type { RedisDatabase } from "../../shared/redis/upstash.ts";

type DatabaseWithRoundTrip = Pick<RedisDatabase, "roundTrip">;

/**
 * Returns the `timeoutMaxMs` for a call to the database `name`. It is infinite if that database's round trip has been
 * measured, or if no other node's has.
 */
export function nodeTimeoutMaxMs(
  databases: ReadonlyMap<string, DatabaseWithRoundTrip>,
  name: string,
  timeoutMs: number,
): number {
  if (databases.get(name)?.roundTrip.smoothedMs() !== null) return Number.POSITIVE_INFINITY;
  const measuredTimeouts = [...databases]
    // The main database may be in another region than the nodes.
    .filter(
      ([otherName, { roundTrip }]) => otherName !== "redis" && roundTrip.smoothedMs() !== null,
    )
    .map(([, { roundTrip }]) => roundTrip.timeoutMs());
  return measuredTimeouts.length === 0
    ? Number.POSITIVE_INFINITY
    : Math.max(timeoutMs, ...measuredTimeouts);
}
