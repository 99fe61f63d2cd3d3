export type PatternId =
  | "coordinator-ring"
  | "quorum-consistency"
  | "sharding-replica"
  | "distributed-lock"
  | "cache-aside"
  | "bloom-sstable"
  | "rate-limiting"
  | "session-store"
  | "leaderboard"
  | "line-streams";

/** The ten patterns as data, for the OpenAPI document and the load lab. */
export interface Pattern {
  /** Path segment, folder name and key prefix. */
  readonly id: PatternId;
  readonly title: string;
  readonly promise: string;
}

export const PATTERNS: readonly Pattern[] = [
  {
    id: "coordinator-ring",
    title: "Coordinator ring",
    promise:
      "Linearizable keys on several Redis databases, with a leader for each partition. Losing one database loses no acknowledged write",
  },
  {
    id: "quorum-consistency",
    title: "Quorum consistency",
    promise:
      "Linearizable keys with compare-and-set on three Redis databases. Any one of them can fail without a failover pause",
  },
  {
    id: "sharding-replica",
    title: "Sharding with replicas",
    promise:
      "Keys sharded across several Redis databases with replicas. Primaries return the latest write, and replicas may lag. Shards can be added and removed without downtime",
  },
  {
    id: "distributed-lock",
    title: "Distributed lock",
    promise:
      "Locks with fencing tokens. Waiting clients acquire the lock in arrival order, and deadlocks are detected",
  },
  {
    id: "cache-aside",
    title: "Cache-aside",
    promise: "Redis in front of Postgres. A read is never older than the last acknowledged write",
  },
  {
    id: "bloom-sstable",
    title: "Bloom filter and SSTables",
    promise:
      "A sorted key-value store in a Durable Object: a log-structured merge tree with bounded memory",
  },
  {
    id: "rate-limiting",
    title: "Rate limiting",
    promise: "Rate limits that never allow more calls than the policy permits",
  },
  {
    id: "session-store",
    title: "Session store",
    promise:
      "Server-side sessions. Concurrent updates to different fields are all saved, and a revoked session stays revoked",
  },
  {
    id: "leaderboard",
    title: "Leaderboard",
    promise:
      "Exact rankings that always match a sorted list of all scores. A retried submission counts once",
  },
  {
    id: "line-streams",
    title: "Line streams",
    promise: "Message queues with at-least-once delivery, per-key ordering and dead letters",
  },
];
