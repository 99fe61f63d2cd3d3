/** @module Types that appear in the signatures of the middleware. A project that emits declarations must be able to name them. */

export type { WorkerEnv } from "../../shared/config/read-binding.ts";
export type { Clock, Random, Sleep } from "../../shared/kernel/time.ts";
export type { KeySpace } from "../../shared/redis/keys.ts";
export type { AnyEnv } from "../http/hono/callbacks.ts";
export type { LimiterContext } from "./context.ts";
export type { InlinePolicies } from "./inline/inline-policies.ts";
export type { Algorithm, OnError, PolicyDefinition, QuotaDefinition } from "./policy.ts";
export type { Period } from "./quota/periods.ts";
export type { LimitSpace } from "./redis/keys.ts";
