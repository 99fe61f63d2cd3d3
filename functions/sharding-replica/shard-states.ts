/**
 * @module
 * The state of the shards, read from their databases: which ones work, and how far replicas lag behind their primary.
 */
import type { Overview } from "../../durable-objects/sharding-replica/directory.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { timeOfSequence } from "../../shared/protocols/sharding-replica/sequence.ts";
import {
  type MappedShard,
  type ShardMap,
  WRITE_ATTEMPT_MS_MAX,
} from "../../shared/protocols/sharding-replica/shard-map.ts";
import {
  hasLost,
  readShardState,
  type ShardState,
} from "../../shared/protocols/sharding-replica/shard-state.ts";
import { explainFailure } from "../../shared/redis/explain-failure.ts";
import { explainDetached } from "../../shared/redis/replication.ts";
import { text } from "../../shared/redis/reply.ts";
import { defineScript } from "../../shared/redis/script.ts";
import { NotConfigured } from "../runtime/not-configured.ts";
import { connectPrimary, keysOf, type ShardingContext } from "./context.ts";
import probeWriteSource from "./redis/probe-write.lua";
import { explainRejection } from "./rejected-writes.ts";

export interface StoreState {
  readonly state: "up" | "down";
  /** Why the database is down. */
  readonly detail?: string;
  /**
   * The database has every write that is older than this. Null if the lag is unknown because a database did not
   * respond or has lost data.
   */
  readonly lagMs: number | null;
}

export interface ListedShard {
  readonly id: string;
  readonly slots: number;
  readonly primary: StoreState;
  readonly replicas: readonly (StoreState & { readonly database: string })[];
}

interface OwnedSlot {
  readonly slot: number;
  readonly since: number;
  readonly isMoving: boolean;
}

/** How long to wait for one database. */
const QUERY_OPTIONS = { timeoutMs: 300 } as const;

/** The probe of a primary gets no more time than a write does. */
const PROBE_OPTIONS = { ...QUERY_OPTIONS, timeoutMaxMs: WRITE_ATTEMPT_MS_MAX } as const;

const TOO_SLOW = "It takes more than a second to respond, so its writes fail.";
const LOST_DATA =
  'It has lost data, or its address in REDIS_SHARDS is wrong. Follow "Shards that lost data" in docs/databases.md.';
const OUTDATED = "It stopped copying before the last migration or promotion, so its data is stale.";
const AWAITED =
  "A promotion is running, or has failed. The shard resumes once its primary accepts writes, or another promotion succeeds.";
const PAUSED =
  "A promotion has paused its writes. If that promotion was interrupted, run it again.";

export async function shardStates(
  context: ShardingContext,
  { map, moving }: Pick<Overview, "map" | "moving">,
): Promise<readonly ListedShard[]> {
  const movingSlots = new Set(moving.map(({ slot }) => slot));
  const slots = map.since.map((since, slot) => ({ slot, since, isMoving: movingSlots.has(slot) }));
  const inspected = await Promise.all(
    map.shards.map(async (shard, index) => {
      const owned = slots.filter(({ slot }) => map.owners[slot] === index);
      return { shard, listed: await inspectShard(context, shard, owned) };
    }),
  );
  // In a second round, because a call that queues for one of the six connections uses up its timeout.
  return await Promise.all(
    inspected.map(({ shard, listed }) => checkReplication(context, shard, listed)),
  );
}

/** Returns the lags that are known. It calls a database at most once, because it shares a health check's subrequests. */
export async function readReplicaLags(
  context: ShardingContext,
  { shards }: ShardMap,
): Promise<readonly { readonly database: string; readonly lagMs: number }[]> {
  const readLags = async (shard: MappedShard) => {
    const [primary, ...replicas] = await readStates(context, shard);
    return shard.replicas.flatMap((database, at) => {
      const replica = replicas[at];
      if (primary instanceof Error || replica === undefined || replica instanceof Error) return [];
      const lagMs = computeLagMs(primary.sequences, replica.sequences, context.attempts.clock());
      return [{ database, lagMs }];
    });
  };
  const replicated = shards.filter(({ replicas }) => replicas.length > 0);
  return (await Promise.all(replicated.map(readLags))).flat();
}

/** Reads a shard's primary, followed by its replicas. */
function readStates(context: ShardingContext, shard: MappedShard) {
  const keys = keysOf(context, shard.id);
  return Promise.all([
    settle(() => readShardState({ redis: connectPrimary(context, shard), keys }, QUERY_OPTIONS)),
    ...shard.replicas.map((name) =>
      settle(() => readShardState({ redis: context.redisNamed(name), keys }, QUERY_OPTIONS)),
    ),
  ]);
}

async function inspectShard(
  context: ShardingContext,
  shard: MappedShard,
  owned: readonly OwnedSlot[],
): Promise<ListedShard> {
  const probe = () =>
    settle(() => probeWrite(connectPrimary(context, shard), [], [], PROBE_OPTIONS));
  const [[primary, ...replicas], firstProbe] = await Promise.all([
    readStates(context, shard),
    probe(),
  ]);
  const isIntact = !(primary instanceof Error) && !owned.some((slot) => hasLost(primary, slot));
  const isSlow = (probed: unknown) =>
    !(primary instanceof Error) &&
    probed instanceof UpstreamError &&
    probed.fault === "timeout" &&
    context.attempts.deadline.remainingMs() > 0;
  // The first probe may have spent its time waiting for a connection.
  const probed = isSlow(firstProbe) ? await probe() : firstProbe;
  const rejection = probed instanceof UpstreamError ? explainRejection(probed) : undefined;
  const writeFault = isSlow(probed) ? TOO_SLOW : rejection;
  const replicaState = (replica: ShardState | Error | undefined): StoreState => {
    if (replica === undefined || replica instanceof Error)
      return toState(explainError(replica), null);
    if (isIntact) {
      const lagMs = computeLagMs(primary.sequences, replica.sequences, context.attempts.clock());
      return toState(undefined, lagMs);
    }
    // Without a primary to copy from, what matters is whether the replica can be promoted.
    if (!owned.some((slot) => hasLost(replica, slot))) return toState(undefined, null);
    return toState(replica.marks.size === 0 ? LOST_DATA : OUTDATED, null);
  };
  return {
    id: shard.id,
    slots: owned.length,
    primary: toState(
      shard.primary === null ? AWAITED : (writeFault ?? findFault(primary, owned)),
      isIntact ? 0 : null,
    ),
    replicas: shard.replicas.map((database, at) => ({ database, ...replicaState(replicas[at]) })),
  };
}

function explainError(error: Error | undefined): string {
  if (!(error instanceof UpstreamError)) return "It is not in REDIS_SHARDS.";
  const advice =
    error.storeCode === null ? " Check that it is running, and its entry in REDIS_SHARDS." : "";
  return `It ${explainFailure(error)}.${advice}`;
}

function findFault(primary: ShardState | Error, owned: readonly OwnedSlot[]): string | undefined {
  if (primary instanceof Error) return explainError(primary);
  if (owned.some((slot) => hasLost(primary, slot))) return LOST_DATA;
  const isFenced = ({ slot }: OwnedSlot) => primary.marks.get(slot)?.state === "fenced";
  return owned.some((slot) => !slot.isMoving && isFenced(slot)) ? PAUSED : undefined;
}

/** Finds the replicas that no longer copy a primary that has the data. On a quiet shard, their lag does not reveal that. */
async function checkReplication(
  context: ShardingContext,
  { primary }: MappedShard,
  listed: ListedShard,
): Promise<ListedShard> {
  if (primary === null || listed.primary.lagMs === null || listed.replicas.length === 0)
    return listed;
  const readInfo = async (name: string) => {
    const info = await settle(() => context.redisNamed(name).command(["INFO"], QUERY_OPTIONS));
    return typeof info === "string" ? info : "";
  };
  const primaryInfo = readInfo(primary);
  const replicas = listed.replicas.map(async (replica) => {
    if (replica.state === "down") return replica;
    const info = { replica: await readInfo(replica.database), primary: await primaryInfo };
    return { ...replica, ...toState(explainDetached(info), replica.lagMs) };
  });
  return { ...listed, replicas: await Promise.all(replicas) };
}

function toState(detail: string | undefined, lagMs: number | null): StoreState {
  return detail === undefined ? { state: "up", lagMs } : { state: "down", detail, lagMs };
}

/** Returns a database's failure instead of throwing it. A shard that was removed may no longer be configured. */
async function settle<Reply>(call: () => Promise<Reply>): Promise<Reply | Error> {
  try {
    return await call();
  } catch (error) {
    if (error instanceof UpstreamError || error instanceof NotConfigured) return error;
    throw error;
  }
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

const probeWrite = defineScript<[], [], string>(probeWriteSource, text);
