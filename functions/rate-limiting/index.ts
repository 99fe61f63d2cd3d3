/**
 * @module
 * The limiter for your own Hono app: a middleware, and the routes of the service.
 */

import { rateLimitingApi } from "../../shared/client/patterns/rate-limiting/methods.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { routesWithProtected } from "./http/protected-demo-route.ts";
import { rateLimitingRoutes } from "./http/routes.ts";

export type * from "../http/hono/signature-types.ts";
export type { InlinePolicy, InlineQuota } from "./inline/inline-policies.ts";
export { createLimiter, type Limiter, type LimiterOptions } from "./limiter.ts";
export { type RateLimiter, type RateLimitOptions, rateLimit } from "./middleware.ts";
export type * from "./signature-types.ts";

/**
 * The routes that store policies and check keys against them.
 *
 * @example
 * app.route("/rate-limiting", rateLimiting());
 */
export const rateLimiting: Pattern<"rate-limiting"> = /* @__PURE__ */ pattern("rate-limiting", {
  endpoints: () => rateLimitingRoutes,
  methods: rateLimitingApi,
  routes: routesWithProtected,
});
