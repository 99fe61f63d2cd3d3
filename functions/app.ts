import { backupRoutes } from "./backup-routes.ts";
import { bloomSstableRoutes } from "./bloom-sstable/http/routes.ts";
import { storeTenants } from "./bloom-sstable/store-calls.ts";
import { cacheAsideRoutes, itemTenants } from "./cache-aside/http/routes.ts";
import { coordinatorRingRoutes } from "./coordinator-ring/http/routes.ts";
import { distributedLockRoutes } from "./distributed-lock/http/routes.ts";
import { baseApp } from "./http/base-app.ts";
import { toHono } from "./http/hono-routes.ts";
import { openApiRoutes } from "./http/openapi/routes.ts";
import { leaderboardRoutes } from "./leaderboard/http/routes.ts";
import { lineStreamsRoutes } from "./line-streams/http/routes.ts";
import { monitoringRoutes } from "./monitoring/routes.ts";
import { quorumConsistencyRoutes } from "./quorum-consistency/http/routes.ts";
import { routesWithProtected } from "./rate-limiting/http/protected-demo-route.ts";
import { upstashRoute } from "./rate-limiting/upstash/demo-route.ts";
import type { DepsFor } from "./runtime/deps.ts";
import { sessionStoreRoutes } from "./session-store/http/routes.ts";
import { shardingReplicaRoutes } from "./sharding-replica/http/routes.ts";
import { shardTenants } from "./sharding-replica/tenants.ts";

/** The whole HTTP API. Its dependencies are an argument, so that tests can build it without a Worker. */
export function createApp(depsFor: DepsFor) {
  const app = baseApp(depsFor);
  return app
    .route("/", toHono(openApiRoutes(() => app.routes)))
    .route("/", toHono(monitoringRoutes({ isService: true })))
    .route(
      "/",
      toHono(
        backupRoutes(() => app.routes, {
          stores: storeTenants,
          items: itemTenants,
          shards: shardTenants,
        }),
      ),
    )
    .route("/bloom-sstable", toHono(bloomSstableRoutes))
    .route("/cache-aside", toHono(cacheAsideRoutes))
    .route("/coordinator-ring", toHono(coordinatorRingRoutes))
    .route("/distributed-lock", toHono(distributedLockRoutes))
    .route("/leaderboard", toHono(leaderboardRoutes))
    .route("/line-streams", toHono(lineStreamsRoutes))
    .route("/quorum-consistency", toHono(quorumConsistencyRoutes))
    .route("/rate-limiting", routesWithProtected())
    .route("/rate-limiting", upstashRoute())
    .route("/session-store", toHono(sessionStoreRoutes))
    .route("/sharding-replica", toHono(shardingReplicaRoutes));
}
