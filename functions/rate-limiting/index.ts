/**
 * @module
 * The limiter for your own Hono app: a middleware, and the routes of the service.
 */
import type { Hono } from "hono";
import { mounted } from "../http/mounted.ts";
import type { MountOptions } from "../http/request/caller.ts";
import { routesWithProtected } from "./http/protected.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";
export type { InlinePolicy, InlineQuota } from "./inline/inline-policies.ts";
export { createLimiter, type Limiter, type LimiterOptions } from "./limiter.ts";
export { type RateLimiter, type RateLimitOptions, rateLimit } from "./middleware.ts";

/**
 * The routes that store policies and check keys by them.
 *
 * @example
 * app.route("/rate-limiting", rateLimiting());
 */
export function rateLimiting(options?: MountOptions): Hono {
  return mounted(routesWithProtected(), options);
}
