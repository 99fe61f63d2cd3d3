import { PATTERNS, type PatternId } from "../../shared/patterns.ts";
import type { MeasuredPattern } from "../run-file/schema.ts";

type Operation = readonly [id: string, label: string, kind: "read" | "write", share: number];

const KEYS: readonly Operation[] = [
  ["read", "Read a key", "read", 0.8],
  ["write", "Write a key", "write", 0.2],
];

/** The operations of the journeys. */
const OPERATIONS: Readonly<Record<PatternId, readonly Operation[]>> = {
  "coordinator-ring": KEYS,
  "quorum-consistency": KEYS,
  "bloom-sstable": KEYS,
  "sharding-replica": [
    ["get", "Read a key", "read", 0.75],
    ["put", "Write a key", "write", 0.2],
    ["mget", "Read ten keys", "read", 0.05],
  ],
  "distributed-lock": [
    ["acquire", "Acquire", "write", 0.4],
    ["check", "Check the fencing token", "read", 0.3],
    ["release", "Release", "write", 0.3],
  ],
  "cache-aside": [
    ["read", "Read an item", "read", 0.9],
    ["write", "Write an item", "write", 0.1],
  ],
  "rate-limiting": [
    ["check", "Check", "write", 0.5],
    ["joint", "Check two policies at once", "write", 0.2],
    ["fixed", "Check a fixed window", "write", 0.1],
    ["look", "Read current usage", "read", 0.2],
  ],
  "session-store": [
    ["read", "Read a session", "read", 0.5],
    ["edit", "Edit a field", "write", 0.3],
    ["add", "Add to the cart", "write", 0.1],
    ["sign-in", "Create a session", "write", 0.05],
    ["forged", "Read with a forged cookie", "read", 0.05],
  ],
  leaderboard: [
    ["submit", "Submit a score", "write", 0.5],
    ["top", "Top ten", "read", 0.25],
    ["rank", "Rank of a member", "read", 0.15],
    ["around", "Around a member", "read", 0.1],
  ],
  "line-streams": [
    ["produce", "Produce a message", "write", 0.5],
    ["poll", "Poll", "write", 0.25],
    ["ack", "Acknowledge", "write", 0.25],
  ],
};

/** Redis commands of an average request. */
export const REDIS_COMMANDS: Readonly<Record<PatternId, number>> = {
  "coordinator-ring": 8,
  "quorum-consistency": 9.4,
  "sharding-replica": 4.8,
  "distributed-lock": 8,
  "cache-aside": 1.5,
  "bloom-sstable": 0,
  "rate-limiting": 4,
  "session-store": 5.2,
  leaderboard: 7,
  "line-streams": 8,
};

/** A pattern's description as stored in a run. */
export function syntheticPattern(id: PatternId): MeasuredPattern {
  const known = PATTERNS.find((pattern) => pattern.id === id);
  return {
    id,
    title: known?.title ?? id,
    promise: known?.promise ?? "",
    workload: "half of this, half of that",
    workloadVersion: 1,
    verifies: "everything",
    consistency: "fresh",
    operations: OPERATIONS[id].map(([operation, label, kind, share]) => ({
      id: operation,
      label,
      kind,
      share,
    })),
  };
}
