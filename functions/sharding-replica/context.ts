/**
 * @module
 * What a request needs to reach the shards, and the shard map that this isolate has cached.
 */
import type { Attempts } from "../../shared/kernel/attempts.ts";
import { exponentialDelayMs } from "../../shared/kernel/backoff.ts";
import { jitteredPause } from "../../shared/kernel/batching/jittered-pause.ts";
import type { BoundedCache } from "../../shared/kernel/bounded-cache.ts";
import { isObjectOverloaded, UpstreamError } from "../../shared/kernel/errors.ts";
import type { OutageRule } from "../../shared/kernel/store-calls/outage-rule.ts";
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
  /** Returns what this isolate knows about a database's outage. */
  outageOf?(name: string): OutageRule | undefined;
  /** Fetches the current map from the shard directory. */
  readonly fetchMap: () => Promise<ShardMap>;
  /** The isolate's cached map, stored as the single entry `MAP_CACHE_KEY`. */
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
const STALE_MAP_MS_MAX = 60_000;

export const MAP_CACHE = { entriesMax: 1, ttlMs: STALE_MAP_MS_MAX } as const;
export const LATENCY_CACHE = { entriesMax: 1_000, ttlMs: 60_000 } as const;

/** A map of this age is refreshed in the background, so that a busy isolate never waits for the directory. */
const REFRESH_AGE_MS = 0.8 * MAP_TTL_MS;

const MAP_CACHE_KEY = "map";

/**
 * Returns the cached map, or fetches a new map if the cached one is older than `MAP_TTL_MS`. Promotions rely on that
 * bound.
 */
export async function currentMap(context: ShardingContext): Promise<ShardMap> {
  const nowMs = context.attempts.clock();
  const cached = context.maps.get(MAP_CACHE_KEY, nowMs);
  if (cached === undefined || nowMs - cached.requestedAtMs >= MAP_TTL_MS)
    return await refreshMap(context);
  if (nowMs - cached.requestedAtMs >= REFRESH_AGE_MS && !cached.isBeingRenewed)
    refreshInBackground(context, cached);
  return cached.map;
}

/**
 * Returns the cached map if it has expired, and null otherwise. The new map that `currentMap` waits for is usually
 * identical.
 */
export function expiredMap({ maps, attempts }: ShardingContext): ShardMap | null {
  const nowMs = attempts.clock();
  const cached = maps.get(MAP_CACHE_KEY, nowMs);
  return cached !== undefined && nowMs - cached.requestedAtMs >= MAP_TTL_MS ? cached.map : null;
}

function refreshInBackground(context: ShardingContext, cached: CachedMap): void {
  if (context.afterReply === undefined) return;
  context.maps.set(MAP_CACHE_KEY, { ...cached, isBeingRenewed: true }, cached.requestedAtMs);
  // If this fails, the next call that needs a newer map fetches it and reports any failure.
  context.afterReply((backgroundContext) => refreshMap(backgroundContext).catch(() => undefined));
}

/** Like `currentMap`, but falls back to an old map if the directory is unavailable. For reads only. */
export async function mapForRead(context: ShardingContext): Promise<ShardMap> {
  try {
    return await currentMap(context);
  } catch (error) {
    const cached = context.maps.get(MAP_CACHE_KEY, context.attempts.clock());
    if (cached === undefined || !(error instanceof UpstreamError)) throw error;
    return cached.map;
  }
}

/** Fetches the current map from the directory, and caches it. */
export async function refreshMap(context: ShardingContext): Promise<ShardMap> {
  const requestedAtMs = context.attempts.clock();
  const map = await context.fetchMap();
  const latestCached = context.maps.get(MAP_CACHE_KEY, requestedAtMs);
  if (latestCached !== undefined && latestCached.requestedAtMs > requestedAtMs)
    return latestCached.map;
  context.maps.set(MAP_CACHE_KEY, { map, requestedAtMs }, requestedAtMs);
  return map;
}

/**
 * Like `refreshMap`, but returns `cached` if the directory is unavailable. Returns null if it is overloaded, in which
 * case the caller must stop retrying.
 */
export async function refreshMapOrFallBack(
  context: ShardingContext,
  cached: ShardMap,
): Promise<ShardMap | null> {
  try {
    return await refreshMap(context);
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return isObjectOverloaded(error) ? null : cached;
  }
}

/** Backoff between map fetches while a slot is in the middle of a cutover. */
const BACKOFF_FIRST_MS = 2;
const BACKOFF_MAX_MS = 100;

/** Returns the delay before retrying a call that reached the wrong shard. The first retry (`round` 0) is immediate. */
export function rerouteDelayMs(round: number): number {
  return round === 0
    ? 0
    : exponentialDelayMs(round, { firstMs: BACKOFF_FIRST_MS, maxMs: BACKOFF_MAX_MS });
}

/** Sleeps on a timer that the parallel calls of one request share, so that their retries are batched too. */
export function sharedSleep({ attempts }: ShardingContext, ms: number): Promise<void> {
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
