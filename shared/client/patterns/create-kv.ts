/**
 * @module
 * The library: the methods of all ten patterns. They are the same inside a Worker and over HTTP; only `service` differs.
 */
import type { Service } from "../call.ts";
import type { TypedCall } from "../call-types.ts";
import type { Route } from "../routes.ts";
import type { LockService } from "../with-lock.ts";
import { type BloomSstableApi, bloomSstableApi } from "./bloom-sstable.ts";
import { type CacheAsideApi, cacheAsideApi } from "./cache-aside.ts";
import { type DistributedLockApi, distributedLockApi } from "./distributed-lock.ts";
import { type LeaderboardApi, leaderboardApi } from "./leaderboard.ts";
import { type LineStreamsApi, lineStreamsApi } from "./line-streams.ts";
import { type RateLimitingApi, rateLimitingApi } from "./rate-limiting.ts";
import {
  type CoordinatorRingApi,
  coordinatorRingApi,
  type QuorumConsistencyApi,
  quorumConsistencyApi,
  type ShardingReplicaApi,
  shardingReplicaApi,
} from "./replicated-keys.ts";
import { type SessionStoreApi, sessionStoreApi } from "./session-store.ts";

/** What `patterns(env)` and `createClient` return. Every method throws a `KvError` if its call is rejected or fails. */
export interface Kv
  extends BloomSstableApi,
    CacheAsideApi,
    CoordinatorRingApi,
    DistributedLockApi,
    LeaderboardApi,
    LineStreamsApi,
    QuorumConsistencyApi,
    RateLimitingApi,
    SessionStoreApi,
    ShardingReplicaApi,
    RequestApi<keyof PatternMembers> {}

export interface RequestApi<Id extends string> {
  /**
   * Calls any HTTP operation of the patterns, for what has no method. It returns `data` or `error` instead of throwing, and
   * sends names as they are, without escaping.
   *
   * @example
   * const { error } = await kv.request("POST /leaderboard/boards/{board}/reset", { path: { board: "arena" } });
   */
  readonly request: TypedCall<Extract<Route, `${string} /${Id}/${string}`>>;
}

/** The members of `Kv` that each pattern contributes. */
export interface PatternMembers {
  "bloom-sstable": keyof BloomSstableApi;
  "cache-aside": keyof CacheAsideApi;
  "coordinator-ring": keyof CoordinatorRingApi;
  "distributed-lock": keyof DistributedLockApi;
  leaderboard: keyof LeaderboardApi;
  "line-streams": keyof LineStreamsApi;
  "quorum-consistency": keyof QuorumConsistencyApi;
  "rate-limiting": keyof RateLimitingApi;
  "session-store": keyof SessionStoreApi;
  "sharding-replica": keyof ShardingReplicaApi;
}

export function kvOf(service: Service & LockService): Omit<Kv, "request"> {
  return {
    ...bloomSstableApi(service),
    ...cacheAsideApi(service),
    ...coordinatorRingApi(service),
    ...distributedLockApi(service),
    ...leaderboardApi(service),
    ...lineStreamsApi(service),
    ...quorumConsistencyApi(service),
    ...rateLimitingApi(service),
    ...sessionStoreApi(service),
    ...shardingReplicaApi(service),
  };
}
