/**
 * @module
 * The names of a shard's keys in Redis. Each begins with the prefix of the shard, so several shards can share a
 * database, and a promoted replica has everything under the same names as before.
 */
import { storeKey } from "../../redis/keys.ts";
import { STRIPES, stripeOf } from "./shard-map.ts";

const PATTERN = "sharding-replica";

export interface ShardKeys {
  /** Hash: a value with its version, or the tombstone of a deleted key; see write.lua. */
  record(member: string): string;
  /** Hash: the last sequence number of the stripe, and the mark of each of its slots; see `slot-marks.ts`. */
  stripe(slot: number): string;
  /** The keys of all stripes. */
  stripes(): readonly string[];
  /** Sorted set: the existing members of the slot that do not expire, by the sequence number of their last change. */
  live(slot: number): string;
  /** Sorted set: the members that expire, or have expired recently; see `expiring.lua`. */
  expiring(slot: number): string;
  /** Sorted set: the members that were deleted recently. */
  dead(slot: number): string;
  /** Sorted set: deleted members with fencing tokens, which are retained for longer. */
  guarded(slot: number): string;
}

/** The tenant is empty because these keys belong to all tenants; no real tenant has an empty name. */
export function shardKeys(instance: string, shard: string): ShardKeys {
  const prefix = storeKey({ instance, pattern: PATTERN, node: shard, tenant: "" });
  return {
    record: (member) => `${prefix}${member}`,
    stripe: (slot) => `${prefix}:stripe:${stripeOf(slot)}`,
    stripes: () => Array.from({ length: STRIPES }, (_, stripe) => `${prefix}:stripe:${stripe}`),
    live: (slot) => `${prefix}:live:${slot}`,
    expiring: (slot) => `${prefix}:expiring:${slot}`,
    dead: (slot) => `${prefix}:dead:${slot}`,
    guarded: (slot) => `${prefix}:guarded:${slot}`,
  };
}
