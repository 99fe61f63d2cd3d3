/**
 * @module
 * What both `edge-kv-patterns` and `edge-kv-patterns/client` export.
 */
export type { CachedOptions } from "../cached.ts";
export type { CallOptions } from "../call-types.ts";
export type { ConsumeOptions, ConsumeWish } from "../consumer/consume.ts";
export { MessageLost } from "../consumer/held-messages.ts";
export type { Message } from "../consumer/poll-loop.ts";
export type { JsonOf } from "../json-of.ts";
export { KvError, type Problem, Refused, Refused as RefusedError } from "../problem.ts";
export {
  type HeldLock,
  LockLost,
  type LockOptions,
  LockRefused,
  LockRefused as LockRefusedError,
  type LockWish,
  type WithLockOptions,
} from "../with-lock.ts";
export type { Group, Kv, Store, Topic } from "./create-kv.ts";
export type { Values } from "./key-value.ts";
export type {
  GroupDefinition,
  Leaderboard,
  LeaderboardDefinition,
  RateLimit,
  RateLimitDefinition,
  Sessions,
} from "./methods.ts";
export type { Pages } from "./object-of.ts";
export type { Watching, WatchOptions } from "./watch.ts";
