import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { cacheAsideRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/principal.ts";

/**
 * The routes of the cache, for your own Hono app. Items need `DATABASE_URL`, too.
 *
 * @example
 * app.route("/cache-aside", cacheAside());
 */
export const cacheAside: Pattern<"cache-aside"> = /* @__PURE__ */ pattern(
  "cache-aside",
  cacheAsideRoutes,
);
