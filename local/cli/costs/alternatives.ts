/** @module The common alternative to each pattern, with its billed usage and its trade-offs. */
import type { PatternId } from "../../../shared/patterns.ts";
import type { Meter } from "./prices.ts";

export interface Alternative {
  readonly name: string;
  /** The alternative's usage for each operation of the pattern, in the order of `listOperationShares`. */
  readonly takes: readonly Readonly<Partial<Record<Meter | "sqlStatements", number>>>[];
  /** The number of copies of a customer's data, by storage meter. */
  readonly stored: Readonly<Partial<Record<Meter, number>>>;
  readonly lacks: string;
}

const d1Alternative = (lacks: string): Alternative => ({
  name: "D1",
  takes: [{ d1RowsRead: 1 }, { d1RowsWritten: 1 }],
  stored: { d1Gb: 1 },
  lacks: `${lacks} A database runs one query at a time.`,
});

const SINGLE_D1_DATABASE = d1Alternative(
  "The keys are unavailable while its one provider is down.",
);

export const ALTERNATIVES: Readonly<Record<PatternId, Alternative>> = {
  "coordinator-ring": SINGLE_D1_DATABASE,
  "quorum-consistency": SINGLE_D1_DATABASE,
  "sharding-replica": d1Alternative("You shard the keys across databases yourself."),
  "bloom-sstable": d1Alternative("Rows do not expire, and a retried write is applied twice."),
  "session-store": d1Alternative("You handle cookies, expiry and concurrent edits yourself."),
  leaderboard: {
    ...d1Alternative("A rank reads every row above it, and each row is billed."),
    // A write also updates one index row.
    takes: [{ d1RowsRead: 10 }, { d1RowsWritten: 2 }],
  },
  "distributed-lock": {
    name: "A Durable Object of your own",
    takes: [{ objectRequests: 1 }],
    stored: {},
    lacks: "The work must run in the object. No fencing tokens.",
  },
  "rate-limiting": {
    name: "The Rate Limiting binding",
    takes: [{}],
    stored: {},
    lacks: "Counts are approximate, per Cloudflare location by default, and only over 10 or 60 s.",
  },
  "cache-aside": {
    name: "Workers KV",
    takes: [
      { kvReads: 1 },
      { kvReads: 1, kvWrites: 1, sqlStatements: 1 },
      { kvWrites: 1, sqlStatements: 1 },
    ],
    stored: { postgresGb: 1, kvGb: 1 },
    lacks: "Reads can be stale for a minute or more. One write per second per key.",
  },
  "line-streams": {
    name: "Cloudflare Queues",
    // Each message is billed for a write, a read and a delete, even in a batch.
    takes: [{ queueOperations: 1 }, { queueOperations: 2 }],
    stored: {},
    lacks: "No ordering, and each message reaches one consumer, not several groups.",
  },
};
