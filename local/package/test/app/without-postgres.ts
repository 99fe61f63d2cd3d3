/**
 * @module
 * A Worker with the routes of every pattern but cache-aside.
 */
import { bloomSstable } from "edge-kv-patterns/bloom-sstable";
import { coordinatorRing } from "edge-kv-patterns/coordinator-ring";
import { distributedLock } from "edge-kv-patterns/distributed-lock";
import { leaderboard } from "edge-kv-patterns/leaderboard";
import { lineStreams } from "edge-kv-patterns/line-streams";
import { quorumConsistency } from "edge-kv-patterns/quorum-consistency";
import { rateLimiting } from "edge-kv-patterns/rate-limiting";
import { sessionStore } from "edge-kv-patterns/session-store";
import { shardingReplica } from "edge-kv-patterns/sharding-replica";
import { Hono } from "hono";

export default new Hono()
  .route("/bloom-sstable", bloomSstable())
  .route("/coordinator-ring", coordinatorRing())
  .route("/distributed-lock", distributedLock())
  .route("/leaderboard", leaderboard())
  .route("/line-streams", lineStreams())
  .route("/quorum-consistency", quorumConsistency())
  .route("/rate-limiting", rateLimiting())
  .route("/session-store", sessionStore())
  .route("/sharding-replica", shardingReplica());
