/**
 * @module
 * `edge-kv-patterns/upstash-ratelimit`: Hono middleware that runs `@upstash/ratelimit`. It is an entry point of its own, so
 * that other Workers do not bundle the SDK.
 */

export { Ratelimit } from "@upstash/ratelimit";
export type { AnyEnv } from "../../http/hono/callbacks.ts";
export { upstashRateLimit } from "./middleware.ts";
export type {
  EnvOptions,
  InstanceOptions,
  MiddlewareOptions,
  SdkLimiter,
  UpstashRateLimitOptions,
} from "./options.ts";
