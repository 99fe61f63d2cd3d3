import type { Hono } from "hono";
import { honoOf } from "../http/hono-routes.ts";
import { mounted } from "../http/mounted.ts";
import type { MountOptions } from "../http/request/caller.ts";
import { coordinatorRingRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of coordinator-ring, for your own Hono app. They need the object `RING_COORDINATOR`.
 *
 * @example
 * app.route("/coordinator-ring", coordinatorRing());
 */
export function coordinatorRing(options?: MountOptions): Hono {
  return mounted(honoOf(coordinatorRingRoutes), options);
}
