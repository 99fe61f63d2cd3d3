/**
 * @module
 * What a request needs to reach the shards, and the shard map that this isolate has cached.
 */
import type { Attempts } from "../../shared/kernel/attempts.ts";
import { exponentialDelayMs } from "../../shared/kernel/backoff.ts";
import { jitteredPause } from "../../shared/kernel/batching/jittered-pause.ts";
import type { BoundedCache } from "../../shared/kernel/bounded-cache.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { type ShardKeys, shardKeys } from "../../shared/protocols/sharding-replica/keys.ts";
import {
  MAP_TTL_MS,
  type MappedShard,
  type ShardMap,
} from "../../shared/protocols/sharding-replica/shard-map.ts";
import type { RedisPort } from "../../shared/redis/port.ts";

export interface ShardingContext {
  readonly instance: string;
  readonly tenant: string;
  readonly attempts: Attempts;
  /** Returns a database by its name in `redisDatabases`. */
  readonly redisNamed: (name: string) => RedisPort;
  /** Fetches the current map from the shard directory. */
  readonly fetchMap: () => Promise<ShardMap>;
  /** The isolate's cached map, stored as the single entry `MAP`. */
  readonly maps: BoundedCache<CachedMap>;
  /** Each database's recent latency, as measured by this isolate (`replica-choice.ts`). */
  readonly loads: BoundedCache<number>;
  /**
   * Runs work after the response has been sent, with its own deadline. If this method is absent, every map refresh
   * blocks a call.
   */
  afterReply?(work: (context: ShardingContext) => Promise<unknown>): void;
}

export interface CachedMap {
  readonly map: ShardMap;
  readonly requestedAtMs: number;
  /** A request has already scheduled a background refresh. */
  readonly isBeingRenewed?: boolean;
}

/**
 * How long reads may use an old map while the directory is unavailable. The marks on the shards keep such reads
 * correct.
 */
const OLD_MAP_MS_MAX = 60_000;

export const MAP_CACHE = { entriesMax: 1, ttlMs: OLD_MAP_MS_MAX } as const;
export const LATENCY_CACHE = { entriesMax: 1_000, ttlMs: 60_000 } as const;

/** A map of this age is refreshed in the background, so that a busy isolate never waits for the directory. */
const RENEWED_AFTER_MS = 0.8 * MAP_TTL_MS;

const MAP = "map";

/**
 * Returns the cached map, or fetches a new map if the cached one is older than `MAP_TTL_MS`. Promotions rely on that
 * bound.
 */
export async function currentMap(context: ShardingContext): Promise<ShardMap> {
  const nowMs = context.attempts.clock();
  const known = context.maps.get(MAP, nowMs);
  if (known === undefined || nowMs - known.requestedAtMs >= MAP_TTL_MS)
    return await freshMap(context);
  if (nowMs - known.requestedAtMs >= RENEWED_AFTER_MS && !known.isBeingRenewed)
    renew(context, known);
  return known.map;
}

/**
 * Returns the cached map if it has expired, and null otherwise. The new map that `currentMap` waits for is usually
 * identical.
 */
export function expiredMap({ maps, attempts }: ShardingContext): ShardMap | null {
  const nowMs = attempts.clock();
  const known = maps.get(MAP, nowMs);
  return known !== undefined && nowMs - known.requestedAtMs >= MAP_TTL_MS ? known.map : null;
}

function renew(context: ShardingContext, known: CachedMap): void {
  if (context.afterReply === undefined) return;
  context.maps.set(MAP, { ...known, isBeingRenewed: true }, known.requestedAtMs);
  // If this fails, the next call that needs a newer map fetches it and reports any failure.
  context.afterReply((later) => freshMap(later).catch(() => undefined));
}

/** Like `currentMap`, but falls back to an old map if the directory is unavailable. For reads only. */
export async function mapForRead(context: ShardingContext): Promise<ShardMap> {
  try {
    return await currentMap(context);
  } catch (error) {
    const known = context.maps.get(MAP, context.attempts.clock());
    if (known === undefined || !(error instanceof UpstreamError)) throw error;
    return known.map;
  }
}

/** Fetches the current map from the directory, and caches it. */
export async function freshMap(context: ShardingContext): Promise<ShardMap> {
  const requestedAtMs = context.attempts.clock();
  const map = await context.fetchMap();
  const meanwhile = context.maps.get(MAP, requestedAtMs);
  if (meanwhile !== undefined && meanwhile.requestedAtMs > requestedAtMs) return meanwhile.map;
  context.maps.set(MAP, { map, requestedAtMs }, requestedAtMs);
  return map;
}

/** Like `freshMap`, but returns `known` if the directory is unavailable. */
export async function nextMap(context: ShardingContext, known: ShardMap): Promise<ShardMap> {
  try {
    return await freshMap(context);
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return known;
  }
}

/** Backoff between map fetches while a slot is in the middle of a cutover. */
const PAUSE_FIRST_MS = 2;
const PAUSE_MAX_MS = 100;

/** Returns the delay before retrying a call that reached the wrong shard. The first retry (`round` 0) is immediate. */
export function pauseBeforeMs(round: number): number {
  return round === 0
    ? 0
    : exponentialDelayMs(round, { firstMs: PAUSE_FIRST_MS, maxMs: PAUSE_MAX_MS });
}

/** Sleeps on a timer that the parallel calls of one request share, so that their retries are batched too. */
export function pauseTogether({ attempts }: ShardingContext, ms: number): Promise<void> {
  return jitteredPause(attempts, { minMs: ms, maxMs: ms });
}

/**
 * Returns the client for a shard's primary.
 * @throws UpstreamError if the shard has no primary, because a replica is being promoted
 */
export function connectPrimary(context: ShardingContext, { primary }: MappedShard): RedisPort {
  if (primary !== null) return context.redisNamed(primary);
  const fault = "circuit_open";
  throw new UpstreamError({ dependency: "redis", fault, outcome: "not_applied" });
}

export function keysOf({ instance }: ShardingContext, shard: string): ShardKeys {
  return shardKeys(instance, shard);
}
