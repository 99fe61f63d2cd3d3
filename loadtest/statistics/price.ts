/**
 * @module
 * Estimates what a million requests cost in a deployment, at list prices beyond the included allowances.
 *
 * Redis commands come from the stores' counters during the run. For a deployment, where they cannot be counted, and for
 * Durable Objects, the counts in `local/cli/costs/counts.json` are weighted by the journey's operation mix.
 */

import { OBJECT_TIME, PRICES } from "../../local/cli/costs/prices.ts";
import type { OperationCounts } from "../../local/cli/costs/recorded-counts.ts";
import { readRecordedCounts } from "../../local/cli/costs/recorded-counts.ts";
import type { PatternId } from "../../shared/patterns.ts";
import type { MeasuredPattern, Session } from "../run-file/schema.ts";
import { isInterleaved, sumBy } from "./load-numbers.ts";
import { meanPerReply } from "./round-trips.ts";

/**
 * The operation in `counts.json` that is equivalent to a journey's operation, and the fraction of its cost that
 * applies.
 */
type EquivalentOperation = readonly [pinned: string, part: number];

const KEY_VALUE_OPERATIONS: Readonly<Record<string, EquivalentOperation>> = {
  read: ["read", 1],
  write: ["write", 1],
};

const EQUIVALENT_OPERATIONS: Partial<
  Record<PatternId, Readonly<Record<string, EquivalentOperation>>>
> = {
  "coordinator-ring": KEY_VALUE_OPERATIONS,
  "quorum-consistency": KEY_VALUE_OPERATIONS,
  "bloom-sstable": {
    ...KEY_VALUE_OPERATIONS,
    insert: ["write", 1],
    reread: ["read", 1],
    miss: ["read", 1],
  },
  "sharding-replica": { get: ["read", 1], put: ["write", 1], mget: ["read", 1] },
  "distributed-lock": {
    acquire: ["acquire and release", 0.5],
    release: ["acquire and release", 0.5],
    contend: ["acquire and release", 0.5],
    // A check and a lease extension both write one row.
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

type Usage = Pick<Session, "stores" | "loads" | "warmupRequests" | "cost">;

const POSTGRES_ID = "postgres";
/** What a replica runs for each write to its shard: the script's three changes, inside MULTI and EXEC. */
const REPLICATION_COMMANDS_PER_WRITE = 5;

/**
 * These patterns run the same commands on one database as on three, but nodes in the same database share a request. A
 * run cannot tell how many databases a deployment has, so it cannot derive their commands from the number of store
 * requests.
 */
const REPLICATED_PATTERNS: readonly PatternId[] = ["coordinator-ring", "quorum-consistency"];

/** Price of a million Durable Object calls that each take `ms`. */
const objectTimeUsd = (ms: number): number =>
  (ms / 1_000) * OBJECT_TIME.gb * OBJECT_TIME.perMillionGbSeconds;

/**
 * Returns `null` if the run has operations without recorded counts.
 *
 * @param responseMs mean response time with one caller, used as an upper bound on a Durable Object's time per call
 */
export function usdPerMillion(
  { id, operations }: Pick<MeasuredPattern, "id" | "operations">,
  sessions: readonly Usage[],
  responseMs: number,
): number | null {
  const recordedCounts = readRecordedCounts()[id] ?? {};
  const measuredCommands = countedCommands(sessions);
  let usd = 0;
  for (const [index, operation] of operations.entries()) {
    const [name, fraction] = EQUIVALENT_OPERATIONS[id]?.[operation.id] ?? ["", 0];
    const counts = recordedCounts[name];
    if (counts === undefined) return null;
    const fromResponses = REPLICATED_PATTERNS.includes(id)
      ? null
      : commandsFromResponses(counts, sessions, index);
    const redisCommands = measuredCommands ?? fromResponses ?? counts.redisCommands * fraction;
    for (const { count, perMillion } of PRICES) {
      const used = count === "redisCommands" ? redisCommands : counts[count] * fraction;
      usd += operation.share * used * perMillion;
    }
    usd += operation.share * counts.objectRequests * fraction * objectTimeUsd(responseMs);
  }
  return usd;
}

/** Returns the recorded count of one request of the journey's mix. Operations without recorded counts add nothing. */
export function recordedPerRequest(
  { id, operations }: Pick<MeasuredPattern, "id" | "operations">,
  count: keyof OperationCounts,
): number {
  const recordedCounts = readRecordedCounts()[id] ?? {};
  return sumBy(operations, (operation) => {
    const [name, fraction] = EQUIVALENT_OPERATIONS[id]?.[operation.id] ?? ["", 0];
    return operation.share * fraction * (recordedCounts[name]?.[count] ?? 0);
  });
}

/** Returns the Redis commands per request that the stores counted, or `null` if any store was not counted. */
function countedCommands(sessions: readonly Usage[]): number | null {
  let commands = 0;
  let requests = 0;
  // Interleaved sessions share the stores with each other.
  const ranAlone = (one: Usage) => !isInterleaved(one) && one.loads[0]?.kind !== "peak";
  for (const { stores, loads, warmupRequests } of sessions.filter(ranAlone)) {
    for (const store of stores ?? [{ id: "", commands: null }]) {
      if (store.id === POSTGRES_ID) continue;
      if (store.commands === null) return null;
      commands += Math.max(0, store.commands - replicationCommands(store.id, stores));
    }
    requests += warmupRequests + sumBy(loads, (load) => load.requests.endStepMs.length);
  }
  return requests === 0 ? null : commands / requests;
}

/**
 * A local replica counts the writes that it copies along with the reads that it serves, but only the reads would be
 * billed. Its primary's requests are those writes, because the lab reads from the replicas.
 */
function replicationCommands(storeId: string, stores: Usage["stores"]): number {
  const shard = /^(.+)-replica-\d+$/.exec(storeId)?.[1];
  if (shard === undefined) return 0;
  const primary = stores?.find(({ id }) => id === `${shard}-primary`);
  return (primary?.requests ?? 0) * REPLICATION_COMMANDS_PER_WRITE;
}

/**
 * Estimates Redis commands from the store requests that the responses report, assuming the recorded number of commands
 * per store request.
 */
function commandsFromResponses(
  { redisCommands, redisRequests }: OperationCounts,
  sessions: readonly Usage[],
  operation: number,
): number | null {
  const requests = meanPerReply(sessions, "requests", operation);
  if (requests === null || redisRequests === 0) return null;
  return requests * (redisCommands / redisRequests);
}
