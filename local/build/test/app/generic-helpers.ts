/** @module Exports whose inferred types a project with `declaration: true` must be able to write out. */
import { patternsOf, type Store, type Topic } from "edge-kv-patterns";
import { bloomSstable } from "edge-kv-patterns/bloom-sstable";
import { cacheAside } from "edge-kv-patterns/cache-aside";
import { coordinatorRing } from "edge-kv-patterns/coordinator-ring";
import { distributedLock } from "edge-kv-patterns/distributed-lock";
import { leaderboard } from "edge-kv-patterns/leaderboard";
import { lineStreams } from "edge-kv-patterns/line-streams";
import { quorumConsistency } from "edge-kv-patterns/quorum-consistency";
import { rateLimiting } from "edge-kv-patterns/rate-limiting";
import { sessionStore } from "edge-kv-patterns/session-store";
import { shardingReplica } from "edge-kv-patterns/sharding-replica";

export const patterns = [
  patternsOf(bloomSstable),
  patternsOf(cacheAside),
  patternsOf(coordinatorRing),
  patternsOf(distributedLock),
  patternsOf(leaderboard),
  patternsOf(lineStreams),
  patternsOf(quorumConsistency),
  patternsOf(rateLimiting),
  patternsOf(sessionStore),
  patternsOf(shardingReplica),
  patternsOf(bloomSstable, cacheAside, rateLimiting),
] as const;
export const readers = <Value>(store: Store<Value>) => ({
  one: (key: string) => store.entry(key),
  many: (keys: string[]) => store.getMany(keys),
  methods: { ...store },
});
export const failed = <Job>(topic: Topic<Job>) => topic.group("jobs").deadLetters();
