/** @module The shards as the service lists them, and their state in words. */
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

const LIST = new Intl.ListFormat("en");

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

export function isDown({ primary }: Shard): boolean {
  return primary.state === "down";
}

/** Returns the lag of the shard's slowest replica, in milliseconds, or null if that of any replica is unknown. */
function lagOf({ replicas }: Shard): number | null {
  const lags = replicas.flatMap(({ lagMs }) => lagMs ?? []);
  return lags.length < replicas.length ? null : Math.max(0, ...lags);
}

function isBehind(shard: Shard): boolean {
  return (lagOf(shard) ?? 0) >= LAG_THRESHOLD_MS;
}

export const IN_SYNC = "in sync";

/** Describes the worst of a shard's replicas in a few words. Returns null if it has none. */
export function describeReplicas(shard: Shard): string | null {
  if (shard.replicas.length === 0) return null;
  if (shard.replicas.some(({ state }) => state === "down")) return "down";
  const lagMs = lagOf(shard);
  return lagMs !== null && lagMs < LAG_THRESHOLD_MS ? IN_SYNC : formatLag(lagMs);
}

/** Describes the state of the shards, starting with the worst news. `**this**` is bold. */
export function describeShards(shards: readonly Shard[]): string {
  const used = shards.filter(({ slots }) => slots > 0);
  const namesOf = (some: readonly Shard[]) => LIST.format(some.map(({ id }) => id));
  const down = used.filter(isDown);
  if (down.length > 0) {
    return `**${namesOf(down)} ${down.length === 1 ? "is" : "are"} down.** The carts there cannot be changed until you repair the primary, or fail over under Data.`;
  }
  const moving = shards.find(isMoving);
  if (moving !== undefined) {
    const activity = moving.state === "joining" ? "takes its share" : "gives its share back";
    return `**${moving.id} ${activity}.** Slots move with their carts, and the customers keep shopping.`;
  }
  const behind = used.filter(isBehind);
  if (behind.length > 0) {
    return `**Replication lags on ${namesOf(behind)}.** Customers still see their own changes, because the primary serves them. Others see stale carts.`;
  }
  const alone = used.filter((shard) => describeReplicas(shard) !== IN_SYNC);
  const replicas =
    alone.length === 0
      ? "Each has a replica, which serves reads."
      : `${namesOf(alone)} ${alone.length === 1 ? "has" : "have"} no working replica.`;
  return `Ten customers fill their carts. The carts are spread over ${used.length} databases. ${replicas}`;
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
