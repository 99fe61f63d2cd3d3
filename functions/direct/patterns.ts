/**
 * @module
 * A file of its own, so that a bundler leaves it out, and all patterns with it, where only `patternsOf` is used.
 */
import type { Kv } from "../../shared/client/patterns/create-kv.ts";
import { bloomSstable } from "../bloom-sstable/index.ts";
import { cacheAside } from "../cache-aside/index.ts";
import { coordinatorRing } from "../coordinator-ring/index.ts";
import { distributedLock } from "../distributed-lock/index.ts";
import { leaderboard } from "../leaderboard/index.ts";
import { lineStreams } from "../line-streams/index.ts";
import { quorumConsistency } from "../quorum-consistency/index.ts";
import { rateLimiting } from "../rate-limiting/index.ts";
import { sessionStore } from "../session-store/index.ts";
import { shardingReplica } from "../sharding-replica/index.ts";
import { type PatternsOptions, patternsOf } from "./patterns-of.ts";

/**
 * Returns the methods of all ten patterns, which run in your Worker with the databases and secrets in `env`. Call it wherever you need it:
 * connections and caches belong to the isolate.
 *
 * @throws TypeError if `env` is something else, such as Hono's `c`, or if `tenant` is invalid
 *
 * @example
 * const { entries } = await patterns(env).leaderboard("arena").top();
 */
export const patterns: (env: unknown, options?: PatternsOptions) => Kv = patternsOf(
  bloomSstable,
  cacheAside,
  coordinatorRing,
  distributedLock,
  leaderboard,
  lineStreams,
  quorumConsistency,
  rateLimiting,
  sessionStore,
  shardingReplica,
);
