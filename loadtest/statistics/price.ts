/**
 * @module
 * Estimates what a million requests cost in a deployment, by list price beyond the included amounts.
 *
 * Redis commands are those that the stores counted during the run. Where they could not be counted (a deployment), and for
 * Durable Objects, the counts of `local/costs/counts.json` are weighted by the operations of the journey.
 */
import type { OperationCounts } from "../../local/costs/measure.ts";
import { OBJECT_TIME, PRICES } from "../../local/costs/prices.ts";
import { readRecordedCounts } from "../../local/costs/recorded-counts.ts";
import type { PatternId } from "../../shared/patterns.ts";
import type { MeasuredPattern, Session } from "../run-file/schema.ts";
import { sumOf } from "./load-numbers.ts";

/** The pinned operation that does the same work as one of the journey, and which part of it. */
type SameWork = readonly [pinned: string, part: number];

const KEYS: Readonly<Record<string, SameWork>> = { read: ["read", 1], write: ["write", 1] };

const SAME_WORK: Partial<Record<PatternId, Readonly<Record<string, SameWork>>>> = {
  "coordinator-ring": KEYS,
  "quorum-consistency": KEYS,
  "bloom-sstable": { ...KEYS, insert: ["write", 1], reread: ["read", 1], miss: ["read", 1] },
  "sharding-replica": { get: ["read", 1], put: ["write", 1], mget: ["read", 1] },
  "distributed-lock": {
    acquire: ["acquire and release", 0.5],
    release: ["acquire and release", 0.5],
    contend: ["acquire and release", 0.5],
    // Both write one row.
    check: ["extend a lease", 1],
  },
  "cache-aside": { read: ["read, not cached", 1], write: ["write", 1] },
  "rate-limiting": {
    check: ["check", 1],
    joint: ["check", 1],
    fixed: ["check", 1],
    look: ["check", 1],
  },
  "session-store": {
    read: ["read", 1],
    edit: ["change the cart", 1],
    add: ["change the cart", 1],
    "sign-in": ["change the cart", 1],
    forged: ["read", 1],
  },
  leaderboard: {
    submit: ["submit a score", 1],
    top: ["read the top 10", 1],
    rank: ["read the top 10", 1],
    around: ["read the top 10", 1],
  },
  "line-streams": {
    produce: ["send a message", 1],
    poll: ["receive and acknowledge one", 0.5],
    ack: ["receive and acknowledge one", 0.5],
    nack: ["receive and acknowledge one", 0.5],
  },
};

const POSTGRES_ID = "postgres";

/**
 * These run the same commands on one database as on three, but nodes on one database share a request. A run does not know
 * how many databases a deployment has, so no pinned number of commands per request is right for all of them.
 */
const REPLICATED: readonly PatternId[] = ["coordinator-ring", "quorum-consistency"];

/** What a million calls of an object cost that work for so long. */
const objectTimeUsd = (ms: number): number =>
  (ms / 1_000) * OBJECT_TIME.gb * OBJECT_TIME.perMillionGbSeconds;

/**
 * `responseMs`: mean response time with one caller, which a Durable Object works at most. Returns `null` if the run has
 * operations that were never counted.
 */
export function usdPerMillion(
  { id, operations }: Pick<MeasuredPattern, "id" | "operations">,
  sessions: readonly Session[],
  responseMs: number,
): number | null {
  const pinned = readRecordedCounts()[id] ?? {};
  const counted = countedCommands(sessions);
  let usd = 0;
  for (const [place, operation] of operations.entries()) {
    const [name, part] = SAME_WORK[id]?.[operation.id] ?? ["", 0];
    const counts = pinned[name];
    if (counts === undefined) return null;
    const byReplies = REPLICATED.includes(id) ? null : commandsByReplies(counts, sessions, place);
    const redisCommands = counted ?? byReplies ?? counts.redisCommands * part;
    for (const { count, perMillion } of PRICES) {
      const used = count === "redisCommands" ? redisCommands : counts[count] * part;
      usd += operation.share * used * perMillion;
    }
    usd += operation.share * counts.objectRequests * part * objectTimeUsd(responseMs);
  }
  return usd;
}

/** Redis commands per request that the stores counted; `null` if one of them did not. */
function countedCommands(sessions: readonly Session[]): number | null {
  let commands = 0;
  let requests = 0;
  for (const { stores, loads, warmupRequests } of sessions) {
    for (const store of stores ?? [{ id: "", commands: null }]) {
      if (store.id === POSTGRES_ID) continue;
      if (store.commands === null) return null;
      commands += store.commands;
    }
    requests += warmupRequests + sumOf(loads, (load) => load.requests.endStepMs.length);
  }
  return requests === 0 ? null : commands / requests;
}

/** Replies tell how many store requests they needed. A store request has as many commands as when it was counted. */
function commandsByReplies(
  { redisCommands, redisRequests }: OperationCounts,
  sessions: readonly Session[],
  operation: number,
): number | null {
  const costs = sessions.flatMap(({ cost }) => cost.filter((one) => one.operation === operation));
  const replies = sumOf(costs, (cost) => cost.replies);
  if (replies === 0 || redisRequests === 0) return null;
  return (sumOf(costs, ({ requests }) => requests) / replies) * (redisCommands / redisRequests);
}
