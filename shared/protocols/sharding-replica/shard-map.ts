/**
 * @module
 * The map that tells Workers which shard owns which slot. The ShardDirectory object produces it. A Worker's copy may be
 * stale; the marks on the shards (`slot-marks.ts`) then reject its requests.
 */

/** How long a Worker may use a map before it asks for the next one. */
export const MAP_TTL_MS = 5_000;

/**
 * The longest time that one attempt of a write waits. After this time, and `MAP_TTL_MS`, no Worker uses an old primary.
 */
export const WRITE_ATTEMPT_MS_MAX = 1_000;

export interface ShardMap {
  /** Every change of the map raises it. */
  readonly epoch: number;
  /** Every shard that has or had slots. */
  readonly shards: readonly MappedShard[];
  /** The index in `shards` of each slot's owner. */
  readonly owners: readonly number[];
  /** The epoch of the mark with which the owner of each slot became its owner. */
  readonly since: readonly number[];
}

export interface MappedShard {
  readonly id: string;
  /** Identifies the data of the primary. It changes when data may have been lost. No two shards have the same. */
  readonly incarnation: number;
  /** The name of the primary's database; null while another one is being promoted. */
  readonly primary: string | null;
  /** The names of the replicas' databases. */
  readonly replicas: readonly string[];
}

export interface SlotOwner {
  readonly slot: number;
  readonly shard: MappedShard;
  readonly since: number;
}

export function placeOf(map: ShardMap, slot: number): SlotOwner {
  const shard = map.shards[map.owners[slot] ?? -1];
  if (shard === undefined) throw new RangeError(`slot ${slot} has no shard`);
  return { slot, shard, since: map.since[slot] ?? 0 };
}
