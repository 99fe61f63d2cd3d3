/**
 * @module
 * The Durable Objects of the patterns. Export from your Worker those that its patterns need, and declare each in its Wrangler configuration.
 *
 * @example
 * export { LockServer } from "edge-kv-patterns/durable-objects";
 */

export { SstableStore } from "./bloom-sstable/sstable-store.ts";
export { RingCoordinator } from "./coordinator-ring/ring-coordinator.ts";
export { LockServer } from "./distributed-lock/lock-server.ts";
export { StreamMonitor } from "./line-streams/stream-monitor.ts";
export { MetricsHub } from "./metrics/metrics-hub.ts";
export { QuorumKeeper } from "./quorum-consistency/quorum-keeper.ts";
export { LimitCounter } from "./rate-limiting/limit-counter.ts";
export { ShardDirectory } from "./sharding-replica/shard-directory.ts";
