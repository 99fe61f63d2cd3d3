import { cacheAsideApi } from "../../shared/client/patterns/cache-aside/methods.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { cacheAsideRoutes, itemTenants } from "./http/routes.ts";

export type * from "../http/hono/signature-types.ts";

/**
 * The cache-aside routes, to mount in your own Hono app. Items also need `DATABASE_URL`.
 *
 * @example
 * app.route("/cache-aside", cacheAside());
 */
export const cacheAside: Pattern<"cache-aside"> = /* @__PURE__ */ pattern("cache-aside", {
  endpoints: () => cacheAsideRoutes,
  methods: cacheAsideApi,
  tenants: itemTenants,
});
