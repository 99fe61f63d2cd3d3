import type { Hono } from "hono";
import { honoOf } from "../http/hono-routes.ts";
import { mounted } from "../http/mounted.ts";
import type { MountOptions } from "../http/request/caller.ts";
import { cacheAsideRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of the cache, for your own Hono app. Items need `DATABASE_URL`, too.
 *
 * @example
 * app.route("/cache-aside", cacheAside());
 */
export function cacheAside(options?: MountOptions): Hono {
  return mounted(honoOf(cacheAsideRoutes), options);
}
