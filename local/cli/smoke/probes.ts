/** @module What `smoke` writes, reads and deletes with each pattern. */
import type { Client, Values } from "../../../shared/client/index.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import type { PatternId } from "../../../shared/patterns.ts";
import { CACHE_CHECKS } from "./checks/cache-aside.ts";
import { type Check, type Database, type Names, TTL_MS, unwrap } from "./checks/check.ts";
import { LOCK_CHECKS } from "./checks/distributed-lock.ts";
import { keyValueChecks, SHARD_STATES_CHECK } from "./checks/key-value.ts";
import { BOARD_CHECKS } from "./checks/leaderboard.ts";
import { STREAM_CHECKS } from "./checks/line-streams.ts";
import { LIMIT_CHECKS } from "./checks/rate-limiting.ts";
import { REWIND_CHECK } from "./checks/rewind.ts";
import { SESSION_CHECKS } from "./checks/session-store.ts";

/**
 * The name for boards, topics and similar resources. It is the same in every run, because some of them cannot be
 * deleted.
 */
export const RESOURCE_NAME = "edge-kv-patterns-smoke";

export interface Steps {
  /** `round` counts from 1. */
  write(round: number): Promise<unknown>;
  /** Resolves with the number of the round whose write it observed. */
  read(): Promise<unknown>;
  /** Runs after each read, and is not timed. */
  settle?(): Promise<unknown>;
  cleanUp?(): Promise<unknown>;
}

export interface Probe {
  readonly pattern: PatternId;
  /** The databases that the pattern requires. It is skipped on a deployment that lacks one of them. */
  readonly needs: readonly Database[];
  /** The write and the read that are timed. */
  readonly steps: (kv: Client, names: Names) => Steps;
  readonly checks: readonly Check[];
  /**
   * The step that measures the Worker's latency to a store. It makes exactly one round trip, reported as `timing` in
   * `Server-Timing`.
   */
  readonly distance?: {
    readonly to: string;
    readonly step: "write" | "read";
    readonly timing: "redis" | "db" | "do";
  };
}

export const PROBES: readonly Probe[] = [
  { pattern: "distributed-lock", needs: [], steps: lockSteps, checks: LOCK_CHECKS },
  { pattern: "rate-limiting", needs: [], steps: rateLimitSteps, checks: LIMIT_CHECKS },
  { pattern: "session-store", needs: ["Redis"], steps: sessionSteps, checks: SESSION_CHECKS },
  {
    pattern: "leaderboard",
    needs: ["Redis"],
    steps: leaderboardSteps,
    checks: BOARD_CHECKS,
    distance: { to: "the main Redis", step: "read", timing: "redis" },
  },
  { pattern: "line-streams", needs: ["Redis"], steps: streamSteps, checks: STREAM_CHECKS },
  {
    pattern: "cache-aside",
    needs: ["Redis", "Postgres"],
    steps: (kv, { key }) => keyValueSteps(kv.items, key, {}),
    checks: CACHE_CHECKS,
    distance: { to: "Postgres", step: "write", timing: "db" },
  },
  {
    pattern: "coordinator-ring",
    needs: ["Redis"],
    steps: (kv, { key }) => keyValueSteps(kv.ring, key),
    checks: keyValueChecks("/coordinator-ring", (kv) => kv.ring),
  },
  {
    pattern: "quorum-consistency",
    needs: ["Redis"],
    steps: (kv, { key }) => keyValueSteps(kv.quorum, key),
    checks: keyValueChecks("/quorum-consistency", (kv) => kv.quorum),
    distance: { to: "the Redis nodes", step: "read", timing: "redis" },
  },
  {
    pattern: "sharding-replica",
    needs: ["Redis"],
    steps: (kv, { key }) => keyValueSteps(kv.shards, key),
    checks: [...keyValueChecks("/sharding-replica", (kv) => kv.shards), SHARD_STATES_CHECK],
    distance: { to: "a Redis shard", step: "read", timing: "redis" },
  },
  {
    pattern: "bloom-sstable",
    needs: [],
    steps: (kv, { name, key }) => keyValueSteps(kv.store(name), key),
    checks: [
      ...keyValueChecks("/bloom-sstable/stores/{store}", (kv, store) => kv.store(store)),
      REWIND_CHECK,
    ],
    distance: { to: "a Durable Object", step: "read", timing: "do" },
  },
];

function keyValueSteps(
  store: Values<object>,
  key: string,
  options: object = { ttlMs: TTL_MS },
): Steps {
  return {
    write: (round) => store.set(key, { round }, options),
    read: async () => (await store.get<{ round: number }>(key))?.round,
    cleanUp: () => store.delete(key),
  };
}

function lockSteps({ request }: Client, { name: space, key }: Names): Steps {
  const path = { space, name: key };
  let lease = "";
  return {
    async write(round) {
      const body = { owner: String(round), ttlMs: 30_000, requestId: `${key}-${round}` };
      ({ lease } = await unwrap(
        request("POST /distributed-lock/{space}/locks/{name}/acquire", { path, body }),
      ));
    },
    async read() {
      const state = await unwrap(request("GET /distributed-lock/{space}/locks/{name}", { path }));
      return Number(state.holder);
    },
    settle: () =>
      unwrap(
        request("POST /distributed-lock/{space}/locks/{name}/release", { path, body: { lease } }),
      ),
  };
}

function rateLimitSteps(kv: Client, { name, key }: Names): Steps {
  // The limit refills too slowly to matter during a run.
  const rule = { algorithm: "gcra", limit: 10, windowMs: 86_400_000, onError: "closed" } as const;
  const policy = kv.rateLimit(name, rule);
  return {
    write: () => policy.check(key),
    read: async () => rule.limit - (await policy.usage(key)).remaining,
    async cleanUp() {
      await policy.reset(key);
      await unwrap(
        kv.request("DELETE /rate-limiting/policies/{policy}", { path: { policy: name } }),
      );
    },
  };
}

function sessionSteps(kv: Client, { key: userId }: Names): Steps {
  const body = { userId, idleMs: TTL_MS, absoluteMs: TTL_MS };
  return {
    write: () => unwrap(kv.request("POST /session-store/sessions", { body })),
    read: async () => (await kv.sessions(userId).list()).length,
    cleanUp: () => kv.sessions(userId).endAll(),
  };
}

function leaderboardSteps(kv: Client, { name, key }: Names): Steps {
  const scores = kv.leaderboard(name, { order: "desc", mode: "best", tie: "earliest" });
  return {
    write: (round) => scores.submit(key, round),
    read: async () => (await scores.rank(key))?.score,
    async cleanUp() {
      await scores.remove(key);
      await unwrap(kv.request("DELETE /leaderboard/boards/{board}", { path: { board: name } }));
    },
  };
}

function streamSteps(kv: Client, { name, key }: Names): Steps {
  const { request } = kv;
  const path = { topic: name, group: "smoke" };
  const groups = "/line-streams/topics/{topic}/groups/{group}";
  let receipts: string[] = [];
  return {
    async write(round) {
      if (round === 1) {
        const body = { from: "earliest", visibilityMs: 30_000, maxDeliveries: 3 } as const;
        await unwrap(request(`PUT ${groups}`, { path, body }));
      }
      await kv.topic(name).send({ [key]: round });
    },
    async read() {
      // The poll may also return messages from a run that was killed.
      const body = { consumer: "smoke", max: 100, waitMs: 0 };
      const { messages } = await unwrap(request(`POST ${groups}/poll`, { path, body }));
      receipts = messages.map(({ receipt }) => receipt);
      return messages.map(({ payload }) => asRecord(payload)[key]).findLast(Boolean);
    },
    settle: () => unwrap(request(`POST ${groups}/ack`, { path, body: { receipts } })),
    cleanUp: () =>
      unwrap(request("DELETE /line-streams/topics/{topic}", { path: { topic: name } })),
  };
}
