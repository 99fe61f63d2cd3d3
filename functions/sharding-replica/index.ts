import { shardingReplicaApi } from "../../shared/client/patterns/key-value/replicated-keys.ts";
import type { Pattern } from "../http/hono/pattern-type.ts";
import { pattern } from "../http/mountable-routes.ts";
import { shardingReplicaRoutes } from "./http/routes.ts";
import { shardTenants } from "./tenants.ts";

export type * from "../http/hono/signature-types.ts";

/**
 * The routes of sharding-replica, for your own Hono app. They require the Durable Object `ShardDirectory`.
 *
 * @example
 * app.route("/sharding-replica", shardingReplica());
 */
export const shardingReplica: Pattern<"sharding-replica"> = /* @__PURE__ */ pattern(
  "sharding-replica",
  {
    endpoints: () => shardingReplicaRoutes,
    methods: shardingReplicaApi,
    tenants: shardTenants,
  },
);
