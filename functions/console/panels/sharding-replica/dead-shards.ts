/** @module Names the shard that makes a read of keys fail, without waiting until the client has stopped retrying. */
import type { Client } from "../../../../shared/client/index.ts";
import type { LoadResult } from "../../view/data/data-loader.tsx";

/** A read that takes longer is worth a check of the shards, which costs Redis commands. */
const SLOW_READ_MS = 1_000;

/** @param key the key that is read, or undefined for a listing, which needs every shard */
export async function nameDeadShards<Data>(
  kv: Client,
  read: Promise<LoadResult<Data>>,
  key?: string,
): Promise<LoadResult<Data>> {
  const timeout = new Promise<null>((resolve) => setTimeout(resolve, SLOW_READ_MS, null));
  const early = await Promise.race([read, timeout]);
  if (early !== null && !early.error?.retryable) return early;
  const [listed, located] = await Promise.all([
    kv.request("GET /sharding-replica/shards"),
    key === undefined
      ? undefined
      : kv.request("GET /sharding-replica/shards/locate", { query: { key } }),
  ]);
  // A primary that only rejects writes has a known lag, and still serves reads.
  const reasons = (listed.data?.shards ?? [])
    .filter(({ id, slots }) => (located === undefined ? slots > 0 : id === located.data?.shard))
    .filter(({ primary }) => primary.state === "down" && primary.lagMs === null)
    .map(({ id, primary }) => `The primary of ${id} is down. ${primary.detail}`);
  if (reasons.length === 0) return await read;
  const detail = `${reasons.join(" ")} To fail over, open “Shards”.`;
  return { error: { code: "redis_unavailable", status: 503, retryable: true, detail } };
}
