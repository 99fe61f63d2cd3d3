import type { Hono } from "hono";
import { honoOf } from "../http/hono-routes.ts";
import { mounted } from "../http/mounted.ts";
import type { MountOptions } from "../http/request/caller.ts";
import { quorumConsistencyRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of quorum-consistency, for your own Hono app. They need the object `QUORUM_KEEPER`.
 *
 * @example
 * app.route("/quorum-consistency", quorumConsistency());
 */
export function quorumConsistency(options?: MountOptions): Hono {
  return mounted(honoOf(quorumConsistencyRoutes), options);
}
