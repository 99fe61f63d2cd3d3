/** @module The shards as the service lists them, and their lag in words. */
import type { AnswerOf } from "../../../../shared/client/index.ts";
import { formatDuration } from "../../view/format.ts";

type ShardList = NonNullable<AnswerOf<"GET /sharding-replica/shards">["data"]>;

export type Shard = ShardList["shards"][number];
export type Migration = NonNullable<
  AnswerOf<"GET /sharding-replica/migrations/{migration}">["data"]
>;
export type Promotion = NonNullable<
  AnswerOf<"POST /sharding-replica/shards/{id}/failover">["data"]
>;

/** The shard of the local stack that has no slots at first. */
export const SPARE_SHARD_ID = "shard-4";

/** The lag from which a replica is shown as lagging. */
const LAG_THRESHOLD_MS = 1_000;
/**
 * A lag above this value means that the replica is empty, because an empty replica reports a lag that dates back to
 * 1970.
 */
const EMPTY_REPLICA_LAG_MS = 1_000 * 86_400 * 365;

/** Adds the spare shard, because the service lists only shards that have or had slots. */
export function withSpare(shards: readonly Shard[]): readonly Shard[] {
  if (shards.length === 0 || shards.some(({ id }) => id === SPARE_SHARD_ID)) return shards;
  const primary = { state: "up", lagMs: 0 } as const;
  return [...shards, { id: SPARE_SHARD_ID, state: "out", slots: 0, primary, replicas: [] }];
}

export function isMoving({ state }: Shard): boolean {
  return state === "joining" || state === "leaving";
}

/** Returns the lag of the shard's slowest replica, in milliseconds. */
export function lagOf({ replicas }: Shard): number {
  return Math.max(0, ...replicas.map(({ lagMs }) => lagMs ?? 0));
}

export function isBehind(shard: Shard): boolean {
  return lagOf(shard) >= LAG_THRESHOLD_MS;
}

/** Formats a replica's lag. The service reports null while the primary is unreachable. */
export function formatLag(lagMs: number | null): string {
  if (lagMs === null) return "lag unknown";
  if (lagMs === 0) return "up to date";
  if (lagMs < LAG_THRESHOLD_MS) return `${lagMs} ms behind`;
  return lagMs > EMPTY_REPLICA_LAG_MS ? "still empty" : `${Math.round(lagMs / 1_000)} s behind`;
}

/** Describes the writes that a failover may have lost if the old primary had failed. */
export function describeLoss(sinceMs: number): string {
  if (sinceMs > EMPTY_REPLICA_LAG_MS) return "All writes may be lost: the replica was empty.";
  return `The replica's newest write is ${formatDuration(sinceMs)} old. Any later writes are lost.`;
}
