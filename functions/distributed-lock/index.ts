import type { Hono } from "hono";
import { honoOf } from "../http/hono-routes.ts";
import { mounted } from "../http/mounted.ts";
import type { MountOptions } from "../http/request/caller.ts";
import { distributedLockRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of the locks, for your own Hono app. They need the object `LOCK_SERVER`.
 *
 * @example
 * app.route("/distributed-lock", distributedLock());
 */
export function distributedLock(options?: MountOptions): Hono {
  return mounted(honoOf(distributedLockRoutes), options);
}
