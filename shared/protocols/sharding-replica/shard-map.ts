/**
 * @module
 * The shard map, from which Workers learn which shard owns which slot. The ShardDirectory object produces it. If a
 * Worker's copy is stale, the marks on the shards (`slot-marks.ts`) reject its requests.
 */
import { hash32 } from "../../kernel/encoding/hash32.ts";

/** Every key belongs to one of these slots. Slots, not keys, move between shards (as in Redis Cluster). */
export const SLOTS = 1_024;

/**
 * Number of stripes. A stripe is a group of slots whose state is stored in one Redis hash. With several hashes, a write
 * locks only one of them (Upstash docs, "Key locking").
 */
export const STRIPES = 64;

/** @param member a tenant's key (`tenantKey`) */
export function slotOf(member: string): number {
  return hash32(member) % SLOTS;
}

export function stripeOf(slot: number): number {
  return slot % STRIPES;
}

/** How long a Worker may use a map before it fetches a new one. */
export const MAP_TTL_MS = 5_000;

/** Maximum timeout of one write attempt. After this time plus `MAP_TTL_MS`, no Worker uses an old primary. */
export const WRITE_ATTEMPT_MS_MAX = 1_000;

export interface ShardMap {
  /** Increases with every change to the map. */
  readonly epoch: number;
  /** Every shard that has or had slots. */
  readonly shards: readonly MappedShard[];
  /** The index in `shards` of each slot's owner. */
  readonly owners: readonly number[];
  /** For each slot, the epoch of the mark that made its current shard the owner. */
  readonly since: readonly number[];
}

export interface MappedShard {
  readonly id: string;
  /** Identifies the primary's data set, and changes whenever data may have been lost. Unique across shards. */
  readonly incarnation: number;
  /** The name of the primary's database, or null while a replica is being promoted. */
  readonly primary: string | null;
  /** The names of the replicas' databases. */
  readonly replicas: readonly string[];
}

export interface SlotOwner {
  readonly slot: number;
  readonly shard: MappedShard;
  readonly since: number;
}

export function locateSlot(map: ShardMap, slot: number): SlotOwner {
  const shard = map.shards[map.owners[slot] ?? -1];
  if (shard === undefined) throw new RangeError(`slot ${slot} has no shard`);
  return { slot, shard, since: map.since[slot] ?? 0 };
}
