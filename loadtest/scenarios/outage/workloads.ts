/**
 * @module
 * What each pattern does during an outage, and which of its databases fails. Every write stores something under a new
 * ID, so that no later write can hide its loss.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, createClient } from "../../../shared/client/browser.ts";
import type { Values } from "../../../shared/client/patterns/key-value/methods.ts";
import { KvError } from "../../../shared/client/problem.ts";
import type { PatternId } from "../../../shared/patterns.ts";
import type { DatabaseId } from "./databases.ts";
import type { OutageVariant } from "./record.ts";

/** The result of a write that succeeded without its store, and so guarantees nothing. */
export const FAILED_OPEN = Symbol("failed open");

export interface Workload {
  /** The other calls are reads. */
  readonly writeShare: number;
  /** Resolves once the write is acknowledged, or with `FAILED_OPEN`. */
  write(id: string): Promise<unknown>;
  /** Returns whether an acknowledged write is there. */
  read?(id: string): Promise<boolean>;
  /** Lists the IDs that are stored, where `read` cannot tell. */
  listStored?(): Promise<ReadonlySet<string>>;
}

export interface WorkloadContext {
  readonly kv: Client;
  readonly url: string;
  readonly key: string;
  readonly signal: AbortSignal;
  readonly reportWrongResult: () => void;
}

export interface Subject {
  readonly pattern: PatternId;
  readonly variant?: OutageVariant;
  readonly database: DatabaseId;
  /** Added to those of its Worker. */
  readonly bindings?: Readonly<Record<string, string>>;
  readonly createWorkload: (context: WorkloadContext) => Workload;
}

/** The name of the store, board, topic and policy. */
const NAME = "outage";
const VALUE_BYTES = 250;
const LOCKS = 20;
/** Calls come in pairs that want the same lock. The first holds it until the second is well past due. */
const HOLD_MS = [50, 1];
/** As long as the deadline of the other patterns' calls. */
const LOCK_WAIT_MS = 10_000;
const DRAIN_TIMEOUT_MS = 60_000;
const DAY_MS = 86_400_000;

export const SUBJECTS: readonly Subject[] = [
  // Every node leads a third of the ring's keys, and votes on all keys and locks.
  { pattern: "coordinator-ring", database: "node-1", createWorkload: (c) => keys(c.kv.ring, c) },
  {
    pattern: "quorum-consistency",
    database: "node-1",
    createWorkload: (c) => keys(c.kv.quorum, c),
  },
  {
    pattern: "sharding-replica",
    database: "shard-1-primary",
    createWorkload: (c) => keys(c.kv.shards, c),
  },
  {
    pattern: "sharding-replica",
    variant: "replica reads",
    database: "shard-1-primary",
    createWorkload: replicaReads,
  },
  { pattern: "distributed-lock", database: "node-1", createWorkload: locks },
  { pattern: "cache-aside", database: "postgres", createWorkload: items },
  { pattern: "cache-aside", variant: "Redis cache", database: "main", createWorkload: items },
  {
    pattern: "bloom-sstable",
    database: "object",
    createWorkload: (c) => keys(c.kv.store(NAME), c),
  },
  { pattern: "rate-limiting", database: "main", createWorkload: limits },
  {
    pattern: "rate-limiting",
    variant: "fail-open",
    database: "main",
    createWorkload: (c) => limits(c, "open"),
  },
  {
    pattern: "rate-limiting",
    variant: "Durable Objects",
    database: "main",
    bindings: { RATE_LIMIT_STORE: "durable-objects" },
    createWorkload: limits,
  },
  { pattern: "session-store", database: "main", createWorkload: sessions },
  { pattern: "leaderboard", database: "main", createWorkload: scores },
  { pattern: "line-streams", database: "main", createWorkload: messages },
];

const valueFor = (id: string) => id.padEnd(VALUE_BYTES, ".");

function keys(values: Values<object>, { signal }: WorkloadContext): Workload {
  return {
    writeShare: 0.2,
    write: (id) => values.set(id, valueFor(id), { signal }),
    read: async (id) => (await values.get(id, { signal })) === valueFor(id),
  };
}

/** Only reads the keys that the warm-up wrote. */
function replicaReads(context: WorkloadContext): Workload {
  const { kv, signal } = context;
  return {
    ...keys(kv.shards, context),
    writeShare: 0,
    read: async (id) => (await kv.shards.get(id, { read: "replica", signal })) === valueFor(id),
  };
}

function items(context: WorkloadContext): Workload {
  const { kv, signal } = context;
  return {
    ...keys(kv.items, context),
    // A listing comes from Postgres. A read would find a lost item in the cache until it expires there.
    async listStored() {
      const stored = new Set<string>();
      for await (const { key } of kv.items.list({ signal })) stored.add(key);
      return stored;
    },
  };
}

/** A lock stores nothing that could be read back. Instead, each holder checks exclusion and its fencing token. */
function locks({ kv, signal, reportWrongResult }: WorkloadContext): Workload {
  const lastLeases = new Map<string, { fence: number; isHeld: () => boolean }>();
  let calls = 0;
  return {
    writeShare: 1,
    write() {
      const name = `lock-${Math.floor(calls / HOLD_MS.length) % LOCKS}`;
      const holdMs = HOLD_MS[calls % HOLD_MS.length];
      calls += 1;
      const hold = async (held: { fence: number; signal: AbortSignal }) => {
        const last = lastLeases.get(name);
        if (last !== undefined && (last.isHeld() || last.fence >= held.fence)) reportWrongResult();
        let isWorking = true;
        lastLeases.set(name, {
          fence: held.fence,
          isHeld: () => isWorking && !held.signal.aborted,
        });
        await sleep(holdMs);
        isWorking = false;
      };
      return kv.lock(name, hold, { waitMs: LOCK_WAIT_MS, signal });
    },
  };
}

/** Only checks are timed, because `usage` never fails open. */
function limits({ kv, signal }: WorkloadContext, onError: "closed" | "open" = "closed"): Workload {
  const limiter = kv.limiter({
    name: NAME,
    algorithm: "gcra",
    limit: 1,
    windowMs: DAY_MS,
    onError,
  });
  return {
    writeShare: 1,
    write: async (id) => ((await limiter.check(id, { signal })).failedOpen ? FAILED_OPEN : null),
    read: async (id) => !(await limiter.usage(id, { signal })).allowed,
  };
}

function sessions({ kv, url, key, signal }: WorkloadContext): Workload {
  const cookies = new Map<string, string>();
  return {
    writeShare: 0.2,
    async write(userId) {
      const result = await kv.request("POST /session-store/sessions", { body: { userId }, signal });
      if (result.error) throw new KvError(result.error);
      cookies.set(userId, result.response.headers.get("Set-Cookie")?.split(";")[0] ?? "");
    },
    async read(userId) {
      const cookie = cookies.get(userId) ?? "";
      const backend = createClient({
        url,
        key,
        fetch: (to, init) => fetch(to, { ...init, headers: { ...init.headers, cookie } }),
      });
      const { error } = await backend.request("GET /session-store/session", { signal });
      if (error && error.code !== "no_session") throw new KvError(error);
      return !error;
    },
  };
}

function scores({ kv, signal }: WorkloadContext): Workload {
  const board = kv.leaderboard(NAME, { mode: "best" });
  return {
    writeShare: 0.5,
    write: (id) => board.submit(id, 1, { signal }),
    read: async (id) => (await board.rank(id, { signal })) !== null,
  };
}

/** Only the producer is timed. A consumer reads the whole topic afterwards. */
function messages({ kv, signal }: WorkloadContext): Workload {
  const topic = kv.topic<string>(NAME, { retentionMs: DAY_MS });
  return {
    writeShare: 1,
    write: (id) => topic.send(id, { signal }),
    async listStored() {
      const stored = new Set<string>();
      const { length } = await topic.stats({ signal });
      if (length === 0) return stored;
      const drained = new AbortController();
      const timeout = AbortSignal.timeout(DRAIN_TIMEOUT_MS);
      await topic.group("audit", { from: "earliest" }).consume(
        ({ payload }) => {
          if (stored.add(payload).size === length) drained.abort();
        },
        { parallel: 100, signal: AbortSignal.any([signal, timeout, drained.signal]) },
      );
      timeout.throwIfAborted();
      return stored;
    },
  };
}
