import type { RedisPort } from "../../../shared/redis/port.ts";
import { type ItemRef, leaseKey } from "../redis/keys.ts";

/** Ages the item's newest lease by `ms`, as seen by waiting reads. Grants stay valid. */
export async function ageLease(redis: RedisPort, item: ItemRef, ms: number): Promise<void> {
  const key = leaseKey(item);
  const lease = await redis.command(["GET", key]);
  if (typeof lease !== "string") return;
  const [newest, ...grants] = lease.split(" ");
  const aged = [Number(newest) - ms * 1_000, ...grants].join(" ");
  await redis.command(["SET", key, aged, "KEEPTTL"]);
}
