/**
 * @module
 * The state of the shards: which databases respond, and how far replicas lag behind their primary.
 */
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { ShardKeys } from "../../shared/protocols/sharding-replica/keys.ts";
import { timeOfSequence } from "../../shared/protocols/sharding-replica/sequence.ts";
import type { MappedShard, ShardMap } from "../../shared/protocols/sharding-replica/shard-map.ts";
import type { RedisPort } from "../../shared/redis/port.ts";
import { integer, list } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import { NotConfigured } from "../http/problems/not-configured.ts";
import { connectPrimary, keysOf, type ShardingContext } from "./context.ts";
import sequencesSource from "./redis/sequences.lua";

export interface StoreState {
  readonly state: "up" | "down";
  /**
   * The database has every write that is older than this. Null if the lag is unknown because a database did not
   * respond.
   */
  readonly lagMs: number | null;
}

export interface ShardState {
  readonly id: string;
  readonly slots: number;
  readonly primary: StoreState;

  readonly replicas: readonly (StoreState & { readonly database: string })[];
}

/** How long to wait for one database. */
const QUERY_TIMEOUT_MS = 300;

/** Queries every database once, in parallel. */
export function shardStates(
  context: ShardingContext,
  map: ShardMap,
): Promise<readonly ShardState[]> {
  const slots = new Map<number, number>();
  for (const owner of map.owners) slots.set(owner, (slots.get(owner) ?? 0) + 1);
  return Promise.all(
    map.shards.map((shard, index) => readShardState(context, shard, slots.get(index) ?? 0)),
  );
}

async function readShardState(
  context: ShardingContext,
  shard: MappedShard,
  slots: number,
): Promise<ShardState> {
  const readSequences = async (redisOf: () => RedisPort): Promise<readonly number[] | null> => {
    try {
      return await lastSequences(redisOf(), keysOf(context, shard.id), QUERY_TIMEOUT_MS);
    } catch (error) {
      // A shard that was removed may no longer be configured.
      if (!(error instanceof UpstreamError || error instanceof NotConfigured)) throw error;
      return null;
    }
  };
  const [primary, ...replicas] = await Promise.all([
    readSequences(() => connectPrimary(context, shard)),
    ...shard.replicas.map((database) => readSequences(() => context.redisNamed(database))),
  ]);
  const nowMs = context.attempts.clock();
  return {
    id: shard.id,
    slots,
    primary: primary ? { state: "up", lagMs: 0 } : { state: "down", lagMs: null },
    replicas: shard.replicas.map((database, index) => {
      const sequences = replicas[index] ?? null;
      if (sequences === null) return { database, state: "down", lagMs: null };
      return {
        database,
        state: "up",
        lagMs: primary ? computeLagMs(primary, sequences, nowMs) : null,
      };
    }),
  };
}

/**
 * Computes a replica's lag in milliseconds from the last sequence numbers of the stripes. Replication preserves order,
 * so the replica has everything up to its newest change.
 */
export function computeLagMs(
  primary: readonly number[],
  replica: readonly number[],
  nowMs: number,
): number {
  const isBehind = primary.some((sequence, stripe) => sequence > (replica[stripe] ?? 0));
  if (!isBehind) return 0;
  const newest = replica.reduce((highest, sequence) => Math.max(highest, sequence), 0);
  return Math.max(1, Math.round(nowMs - timeOfSequence(newest)));
}

/**
 * Reads the last sequence number of each stripe from a primary or a replica. The number is 0 for a stripe without
 * writes.
 */
function lastSequences(
  redis: RedisPort,
  keys: ShardKeys,
  timeoutMs: number,
): Promise<readonly number[]> {
  return runSequences(redis, keys.stripes(), [], { timeoutMs });
}

const runSequences = defineScript<readonly string[], [], readonly number[]>(
  sequencesSource,
  (reply) => list(reply).map(integer),
);
