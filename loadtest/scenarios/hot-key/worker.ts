/** @module Runs in workerd: an app that uses the library with its default options, with one call per request. */
import type { Kv } from "../../../shared/client/patterns/create-kv.ts";
import { KvError } from "../../../shared/client/problem.ts";
import type { Handler } from "../far-env.ts";
import { type CallReply, type HotPattern, isHotPattern } from "./operations.ts";

interface Counter {
  /** Calls `onAttempt` before each conditional write. */
  increment(key: string, onAttempt: () => void): Promise<Pick<CallReply, "value" | "hold">>;
  read(key: string): Promise<number>;
}

/** No run reaches this limit, and a limiter restores its first unit only after five minutes. */
const LIMIT = 100_000;
const YEAR_MS = 365 * 24 * 3_600_000;

const COUNTERS: Readonly<Record<HotPattern, (kv: Kv) => Counter>> = {
  "coordinator-ring": (kv) => updatedCounter(kv.ring),
  "quorum-consistency": (kv) => updatedCounter(kv.quorum),
  "sharding-replica": (kv) => updatedCounter(kv.shards),
  "cache-aside": (kv) => updatedCounter(kv.items),
  "bloom-sstable": (kv) => updatedCounter(kv.store("counters")),
  "distributed-lock": lockedCounter,
  "rate-limiting": limitCounter,
  leaderboard: scoreCounter,
};

function updatedCounter(keys: Pick<Kv["items"], "get" | "update">): Counter {
  return {
    async increment(key, onAttempt) {
      const value = await keys.update<number>(key, (count) => {
        onAttempt();
        return (count ?? 0) + 1;
      });
      return { value };
    },
    read: async (key) => (await keys.get<number>(key)) ?? 0,
  };
}

function atomicCounter(kv: Kv): Counter {
  const store = kv.store<number>("counters");
  return {
    increment: async (key) => ({ value: await store.increment(key, { max: LIMIT }) }),
    read: async (key) => (await store.get(key)) ?? 0,
  };
}

/** The write is neither conditional nor fenced, so only the lock protects the counter. */
function lockedCounter(kv: Kv): Counter {
  const read = async (key: string) => (await kv.shards.get<number>(key)) ?? 0;
  return {
    increment: (key) =>
      kv.lock(key, async ({ fence }) => {
        const fromMs = Date.now();
        const value = (await read(key)) + 1;
        await kv.shards.set(key, value);
        return { value, hold: { fence, fromMs, toMs: Date.now() } };
      }),
    read,
  };
}

function limitCounter(kv: Kv): Counter {
  const limiter = kv.limiter({ name: "hot", algorithm: "gcra", limit: LIMIT, windowMs: YEAR_MS });
  const count = async (key: string) => LIMIT - (await limiter.check(key)).remaining;
  return {
    increment: async (key) => ({ value: await count(key) }),
    read: async (key) => (await count(key)) - 1,
  };
}

function scoreCounter(kv: Kv): Counter {
  const board = kv.leaderboard("hot", { mode: "increment" });
  return {
    increment: async (member) => ({ value: (await board.submit(member, 1)).score }),
    read: async (member) => (await board.rank(member))?.score ?? 0,
  };
}

async function increment(counter: Counter, key: string): Promise<CallReply> {
  let attempts = 0;
  const rejections = () => Math.max(0, attempts - 1);
  try {
    const result = await counter.increment(key, () => {
      attempts += 1;
    });
    return { ...result, rejections: rejections() };
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    const mayHaveApplied = error.outcome !== "not_applied";
    return { rejections: rejections(), error: { code: error.code, mayHaveApplied } };
  }
}

export const createWorker = (patterns: (env: unknown) => Kv): Handler => ({
  async fetch(request, env) {
    const [, pattern = "", key = "", method] = new URL(request.url).pathname.split("/");
    if (!isHotPattern(pattern)) return new Response(null, { status: 404 });
    const counter = (method === "increment" ? atomicCounter : COUNTERS[pattern])(patterns(env));
    const isWrite = request.method === "POST";
    return Response.json(await (isWrite ? increment(counter, key) : counter.read(key)));
  },
});
