/**
 * @module
 * `edge-kv-patterns/upstash-ratelimit`: Hono middleware that runs `@upstash/ratelimit`. It is an entry point of its own, so
 * that other Workers do not bundle the SDK.
 */
export { Ratelimit } from "@upstash/ratelimit";
export { upstashRateLimit } from "./middleware.ts";
export type { UpstashRateLimitOptions } from "./options.ts";
