/**
 * @module
 * The library: the methods of all ten patterns. They are the same inside a Worker and over HTTP; only `service` differs.
 */
import type { Service } from "../call/call.ts";
import type { TypedCall } from "../call/call-types.ts";
import type { Route } from "../call/routes.ts";
import { type BloomSstableApi, bloomSstableApi } from "./bloom-sstable/methods.ts";
import { type CacheAsideApi, cacheAsideApi } from "./cache-aside/methods.ts";
import { type DistributedLockApi, distributedLockApi } from "./distributed-lock/methods.ts";
import type { LockService } from "./distributed-lock/with-lock.ts";
import {
  type CoordinatorRingApi,
  coordinatorRingApi,
  type QuorumConsistencyApi,
  quorumConsistencyApi,
  type ShardingReplicaApi,
  shardingReplicaApi,
} from "./key-value/replicated-keys.ts";
import { type LeaderboardApi, leaderboardApi } from "./leaderboard/methods.ts";
import { type LineStreamsApi, lineStreamsApi } from "./line-streams/methods.ts";
import { type RateLimitingApi, rateLimitingApi } from "./rate-limiting/methods.ts";
import { type SessionStoreApi, sessionStoreApi } from "./session-store/methods.ts";

/**
 * What `patterns(env)` and `createClient` return. Every method throws a `KvError` if its call is rejected or fails.
 *
 * A call also throws, before it sends anything, for an unknown option, a key that is not a string or a finite number, a value
 * that JSON would lose, or `undefined` where leaving the option out could expose, delete or double something, drop a guard,
 * or run work early. With `exactOptionalPropertyTypes`, such an `undefined` does not compile.
 *
 * Computed arguments need no special handling:
 *
 * | Argument | Effect |
 * |---|---|
 * | A fractional duration | It is rounded up to a whole millisecond. |
 * | A negative `delayMs` or `waitMs` | It counts as 0. |
 * | A `ttlMs` of 0 or less for a key, cached value or reservation | It expires after 1 ms. For a key that never expires, omit `ttlMs`. |
 * | A negative duration of more than a year | It is rejected as a likely mix-up of seconds and milliseconds. |
 * | An empty array | No request is sent. `kv.lock([], work)` runs `work` without a lock. |
 *
 * Names with characters other than `A-Z a-z 0-9 . _ ~ : @ -` are stored escaped. Cache ids are escaped only if they
 * exceed 256 bytes or contain control characters.
 */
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
   * sends names as they are, so convert your own with `await storedName(name)`. Names that it lists need no conversion.
   * `docs/api/routes.md#operations` lists each route's input.
   *
   * @example
   * const { error } = await kv.request("POST /leaderboard/boards/{board}/reset", {
   *   path: { board: "arena" },
   * });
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

export function createKv(service: Service & LockService): Omit<Kv, "request"> {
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
