/** @module Types that appear in the signatures of the methods. A project that emits declarations must be able to name them. */

export type { Bytes, CommonCode, Operations } from "./api.ts";
export type { AnswerOf, InputOf, TypedCall } from "./call-types.ts";
export type { Definition } from "./methods/ensure-definition.ts";
export type { BloomSstableApi, StoresApi } from "./patterns/bloom-sstable.ts";
export type { CacheAsideApi } from "./patterns/cache-aside.ts";
export type { ClearApi } from "./patterns/clear-keys.ts";
export type { DestroyApi } from "./patterns/destroy-store.ts";
export type { ManageGroupApi, ManageTopicApi } from "./patterns/manage-topic.ts";
export type { RateLimitingApi } from "./patterns/rate-limiting.ts";
export type { SessionStoreApi } from "./patterns/session-store.ts";
export type { Read } from "./patterns/value-codec.ts";
export type { ClientCode } from "./problem.ts";
export type { Route } from "./routes.ts";
export type { ClientLockOptions } from "./with-lock.ts";
