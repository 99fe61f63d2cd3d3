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

export interface ShardingAccess {
  readonly instance: string;
  readonly tenant: string;
  readonly attempts: Attempts;
  /** Returns a database by its name in `redisDatabases`. */
  readonly redisNamed: (name: string) => RedisPort;
  /** Asks the shard directory for the current map. */
  readonly fetchMap: () => Promise<ShardMap>;
  /** The isolate's cached map, as the only entry `MAP`. */
  readonly maps: BoundedCache<KnownMap>;
  /** How fast each database answered this isolate; see `replica-choice.ts`. */
  readonly loads: BoundedCache<number>;
  /** Runs work after the caller was answered, with a deadline of its own. Without it, calls wait for each new map. */
  afterReply?(work: (access: ShardingAccess) => Promise<unknown>): void;
}

export interface KnownMap {
  readonly map: ShardMap;
  readonly askedAtMs: number;
  /** A request asks for the next map after its reply. */
  readonly isBeingRenewed?: boolean;
}

/** How long reads use an old map while the directory does not answer. The marks on the shards keep them correct. */
const OLD_MAP_MS_MAX = 60_000;

export const KNOWN_MAP = { entriesMax: 1, ttlMs: OLD_MAP_MS_MAX } as const;
export const KNOWN_LOADS = { entriesMax: 1_000, ttlMs: 60_000 } as const;

/** A map of this age is renewed after a reply, so that an isolate in use never waits for the directory. */
const RENEWED_AFTER_MS = 0.8 * MAP_TTL_MS;

const MAP = "map";

/** The cached map, or a new one when it is older than `MAP_TTL_MS`. A promotion relies on that bound. */
export async function currentMap(access: ShardingAccess): Promise<ShardMap> {
  const nowMs = access.attempts.clock();
  const known = access.maps.get(MAP, nowMs);
  if (known === undefined || nowMs - known.askedAtMs >= MAP_TTL_MS) return await freshMap(access);
  if (nowMs - known.askedAtMs >= RENEWED_AFTER_MS && !known.isBeingRenewed) renew(access, known);
  return known.map;
}

/** The cached map if `currentMap` would wait for a new one, which is usually the same. Otherwise null. */
export function expiredMap({ maps, attempts }: ShardingAccess): ShardMap | null {
  const nowMs = attempts.clock();
  const known = maps.get(MAP, nowMs);
  return known !== undefined && nowMs - known.askedAtMs >= MAP_TTL_MS ? known.map : null;
}

function renew(access: ShardingAccess, known: KnownMap): void {
  if (access.afterReply === undefined) return;
  access.maps.set(MAP, { ...known, isBeingRenewed: true }, known.askedAtMs);
  // If this fails, the next call that needs a newer map asks for it, and reports the failure.
  access.afterReply((later) => freshMap(later).catch(() => undefined));
}

/** The same for reads, which use an old map when the directory does not answer. */
export async function readersMap(access: ShardingAccess): Promise<ShardMap> {
  try {
    return await currentMap(access);
  } catch (error) {
    const known = access.maps.get(MAP, access.attempts.clock());
    if (known === undefined || !(error instanceof UpstreamError)) throw error;
    return known.map;
  }
}

/** Asks the directory for its current map, and caches it. */
export async function freshMap(access: ShardingAccess): Promise<ShardMap> {
  const askedAtMs = access.attempts.clock();
  const map = await access.fetchMap();
  const meanwhile = access.maps.get(MAP, askedAtMs);
  if (meanwhile !== undefined && meanwhile.askedAtMs > askedAtMs) return meanwhile.map;
  access.maps.set(MAP, { map, askedAtMs }, askedAtMs);
  return map;
}

/** The same, but returns `known` when the directory does not answer. */
export async function nextMap(access: ShardingAccess, known: ShardMap): Promise<ShardMap> {
  try {
    return await freshMap(access);
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return known;
  }
}

/** How long to wait before the directory is asked again while a slot is between two shards. */
const PAUSE_FIRST_MS = 2;
const PAUSE_MAX_MS = 100;

/** The pause before a call that reached the wrong shard is repeated. The first repeat (`round` 0) does not wait. */
export function pauseBeforeMs(round: number): number {
  return round === 0
    ? 0
    : exponentialDelayMs(round, { firstMs: PAUSE_FIRST_MS, maxMs: PAUSE_MAX_MS });
}

/** Parallel calls of one request share the timer, and then the requests that follow. */
export function pauseTogether({ attempts }: ShardingAccess, ms: number): Promise<void> {
  return jitteredPause(attempts, { minMs: ms, maxMs: ms });
}

/** @throws UpstreamError while the shard has no primary, because another one is being promoted */
export function primaryOf(access: ShardingAccess, { primary }: MappedShard): RedisPort {
  if (primary !== null) return access.redisNamed(primary);
  const fault = "circuit_open";
  throw new UpstreamError({ dependency: "redis", fault, outcome: "not_applied" });
}

export function keysOf({ instance }: ShardingAccess, shard: string): ShardKeys {
  return shardKeys(instance, shard);
}
