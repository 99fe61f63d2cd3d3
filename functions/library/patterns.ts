/**
 * @module
 * This is a separate file so that a bundler can drop it, and with it the unused patterns, from a Worker that uses only
 * `patternsOf`.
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
 * A call takes more round trips than `docs/costs.md` lists when:
 *
 * - Redis has not seen its script yet.
 * - A cold isolate sends to a topic that has `consumers()` or webhooks, or sends the topic's earliest delayed message.
 * - The board, policy or topic is missing, or differs from the definition in your code.
 * - A cold isolate stores a topic's or policy's definition before any method but a send, `check` or `reserve`.
 * - A cold isolate uses a board whose windows have a time zone, without passing the definition.
 * - Another isolate has reset the board, or invalidated a cache entry that this one has read.
 * - A cold isolate reads a quorum value larger than 48 KiB.
 * - A read of a ring key overlaps a write to it.
 * - The isolate's shard map is older than 5 seconds for a write, or 60 seconds for a read.
 *
 * Calls that start in the same tick share one request to each Redis database. Reads of `kv.items` share a Postgres
 * request in the same way, but each write is sent separately. A batch never spans two requests to your Worker.
 *
 * With a framework, your Worker's entry and the framework each get a copy of the package. The copies share consumers,
 * Durable Objects, monitoring, the current session and `instanceof KvError`, but not their caches.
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
