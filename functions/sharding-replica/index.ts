import type { Hono } from "hono";
import { honoOf } from "../http/hono-routes.ts";
import { mounted } from "../http/mounted.ts";
import type { MountOptions } from "../http/request/caller.ts";
import { shardingReplicaRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of sharding-replica, for your own Hono app. They need the object `SHARD_DIRECTORY`.
 *
 * @example
 * app.route("/sharding-replica", shardingReplica());
 */
export function shardingReplica(options?: MountOptions): Hono {
  return mounted(honoOf(shardingReplicaRoutes), options);
}
