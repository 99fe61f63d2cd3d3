import type { Pattern } from "../http/any-app/pattern.ts";
import { pattern } from "../http/mounted.ts";
import { shardingReplicaRoutes } from "./http/routes.ts";

export type { Caller, MountOptions } from "../http/request/caller.ts";

/**
 * The routes of sharding-replica, for your own Hono app. They need the object `ShardDirectory`.
 *
 * @example
 * app.route("/sharding-replica", shardingReplica());
 */
export const shardingReplica: Pattern<"sharding-replica"> = /* @__PURE__ */ pattern(
  "sharding-replica",
  shardingReplicaRoutes,
);
