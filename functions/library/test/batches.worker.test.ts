/**
 * @module
 * Parallel calls of each pattern share requests to real stores, and the network loses or duplicates one of these, or the store
 * rejects one command in it.
 */
import { runInDurableObject } from "cloudflare:test";
import { env as bindings } from "cloudflare:workers";
import { Hono } from "hono";
import { afterAll, beforeAll, beforeEach, describe, inject, it, onTestFinished, vi } from "vitest";
import { SstableStore } from "../../../durable-objects/bloom-sstable/sstable-store.ts";
import type { StoreWrite } from "../../../durable-objects/bloom-sstable/write-types.ts";
import { LockServer } from "../../../durable-objects/distributed-lock/lock-server.ts";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import { restApi } from "../../../shared/redis/rest-api.ts";
import { session, signInOrThrow } from "../../session-store/index.ts";
import { hashUserId } from "../../session-store/redis/keys.ts";
import { type Kv, type KvError, patterns, type Values } from "../index.ts";
import { BOARD, envOf, newName, POLICY } from "./transports.ts";

type Command = readonly unknown[];
type Send = (commands: readonly Command[]) => Promise<Response>;

/** The faults injected into one test's requests. */
type Network = (commands: readonly Command[], send: Send) => Promise<Response>;

/** Keyed by the client name in the Redis URL. */
const networks = new Map<string, Network>();

beforeAll(() => {
  const real = globalThis.fetch;
  vi.spyOn(globalThis, "fetch").mockImplementation((url, init) => {
    const [, client = "", pipeline] = /\/~([\w-]+)(\/pipeline)?/.exec(`${url}`) ?? [];
    const network = networks.get(client);
    if (network === undefined) return real(url, init);
    const body = JSON.parse(String(init?.body));
    return network(pipeline ? body : [body], (commands) =>
      real(url, { ...init, body: JSON.stringify(pipeline ? commands : commands[0]) }),
    );
  });
});
afterAll(() => void vi.restoreAllMocks());

/** Drops the response to the first request that matches `isHit`. */
function losing(isHit: (commands: readonly Command[]) => boolean): Network {
  let isLost = false;
  return async (commands, send) => {
    if (isLost || !isHit(commands)) return await send(commands);
    isLost = true;
    await (await send(commands)).text();
    throw new TypeError("Network connection lost.");
  };
}

const duplicating: Network = async (commands, send) => {
  const response = await send(commands);
  await (await send(commands)).text();
  return response;
};

const isPipeline = (commands: readonly Command[]) => commands.length > 1;

const REJECTED = ["EVAL", "return redis.error_reply('NOPERM this key is not allowed')", 0];

interface Pattern {
  /** Prepares a name, so that `apply` has something to work on. */
  prepare?(kv: Kv, name: string, env: object): Promise<unknown>;
  /** Performs a write whose effect can be counted. */
  apply(kv: Kv, name: string): Promise<unknown>;
  effects(kv: Kv, name: string): Promise<number | undefined>;
}

/** A second copy would be rejected. */
const createOnce = (of: (kv: Kv) => Values): Pattern => ({
  apply: (kv, name) => of(kv).set(name, 1, { ifAbsent: true }),
  effects: async (kv, name) => (await of(kv).get<number>(name)) ?? 0,
});

const signIn = new Hono().post(
  "/:userId",
  session({ optional: true, deadlineMs: 10_000 }),
  async (c) => {
    await signInOrThrow(c, { userId: c.req.param("userId") });
    return c.body(null, 204);
  },
);

const PATTERNS: Record<string, Pattern> = {
  leaderboard: {
    prepare: (kv, name) => kv.leaderboard(name, BOARD).top(),
    apply: (kv, name) => kv.leaderboard(name, BOARD).submit("ada", 1),
    effects: async (kv, name) => (await kv.leaderboard(name, BOARD).rank("ada"))?.score ?? 0,
  },
  "line-streams": {
    prepare: (kv, name) => kv.topic(name).send(0),
    apply: (kv, name) => kv.topic(name).send(1),
    effects: async (kv, name) => (await kv.topic(name).stats()).length - 1,
  },
  "rate-limiting": {
    prepare: (kv, name) => kv.rateLimit(name, POLICY).usage("ada"),
    apply: (kv, name) => kv.rateLimit(name, POLICY).settle("ada", 1),
    effects: async (kv, name) =>
      POLICY.limit - (await kv.rateLimit(name, POLICY).usage("ada")).remaining,
  },
  "session-store": {
    async prepare(_, name, env) {
      const init = { method: "POST", headers: { "Sec-Fetch-Site": "same-origin" } };
      const response = await signIn.request(`https://app/${name}`, init, env);
      if (!response.ok) throw new Error(await response.text());
    },
    apply: (kv, name) => kv.sessions(name).endAll(),
    effects: async (kv, name) => 1 - (await kv.sessions(name).list()).length,
  },
  "cache-aside": {
    prepare: (kv, name) => kv.cached(name, () => 0),
    apply: (kv, name) => kv.forget(name),
    effects: (kv, name) => kv.cached(name, () => 1),
  },
  "coordinator-ring": createOnce((kv) => kv.ring),
  "quorum-consistency": createOnce((kv) => kv.quorum),
  "sharding-replica": createOnce((kv) => kv.shards),
};

const CALLS = 4;
const HASTY_DEADLINE_MS = 10_000;

/** Applies the pattern to several names in parallel. The call for the name at `hastyAt` gives up early. */
async function run(
  pattern: Pattern,
  networkFor: (names: readonly string[]) => Network,
  hastyAt = -1,
) {
  const client = newName().slice(0, 20);
  const env = envOf(client);
  const kv = patterns(env, { deadlineMs: 50_000 });
  const hasty = patterns(env, { deadlineMs: HASTY_DEADLINE_MS });
  const [first = "", ...names] = Array.from({ length: CALLS + 1 }, () => newName());
  await Promise.all([first, ...names].map((name) => pattern.prepare?.(kv, name, env)));
  // Warm-up: loads the scripts into Redis and the maps into the isolate.
  await pattern.apply(kv, first);
  const sizes: number[] = [];
  const network = networkFor(names);
  networks.set(client, (commands, send) => {
    sizes.push(commands.length);
    return network(commands, send);
  });
  const outcomes = await Promise.all(
    names.map((name, at) =>
      pattern.apply(at === hastyAt ? hasty : kv, name).then(
        () => "ok",
        ({ outcome }: KvError) => outcome,
      ),
    ),
  );
  networks.delete(client);
  const effects = await Promise.all(names.map((name) => pattern.effects(kv, name)));
  return { outcomes, effects, sizes };
}

const ALL_ONCE = { outcomes: Array(CALLS).fill("ok"), effects: Array(CALLS).fill(1) };

describe.for(Object.entries(PATTERNS))("parallel calls of %s", ([, pattern]) => {
  it("each take effect once if a response is lost", async ({ expect }) => {
    const { sizes, ...result } = await run(pattern, () => {
      ignoreStalls();
      return losing(isPipeline);
    });
    expect(result).toEqual(ALL_ONCE);
    expect(sizes[0]).toBeGreaterThanOrEqual(CALLS);
    expect(sizes[1], `the retry is a batch too: ${sizes}`).toBeGreaterThanOrEqual(CALLS);
  });

  it("each take effect once if every request arrives twice", async ({ expect }) => {
    const { sizes, ...result } = await run(pattern, () => duplicating);
    expect(result).toEqual(ALL_ONCE);
    expect(sizes[0]).toBeGreaterThanOrEqual(CALLS);
  });

  it("are not affected if Redis rejects the commands of one of them", async ({ expect }) => {
    const rejectingSecond = ([, victim = ""]: readonly string[]): Network => {
      const isVictim = (text: string) => text.includes(victim) || text.includes(hashUserId(victim));
      // The rejection uses up the victim's deadline, so that the library does not keep retrying.
      let skippedMs = 0;
      const now = performance.now.bind(performance);
      const clock = vi.spyOn(performance, "now").mockImplementation(() => now() + skippedMs);
      onTestFinished(() => clock.mockRestore());
      return (commands, send) => {
        skippedMs = HASTY_DEADLINE_MS;
        return send(commands.map((one) => (isVictim(one.join()) ? REJECTED : one)));
      };
    };
    const { outcomes, effects } = await run(pattern, rejectingSecond, 1);
    expect(outcomes).toEqual(["ok", "not_applied", "ok", "ok"]);
    expect(effects).toEqual([1, 0, 1, 1]);
  });
});

const NAMES = ["a", "b", "c", "d"];

/** The library, bound to one object. */
function libraryOn(binding: string, object: object): Kv {
  return patterns({ ...bindings, [binding]: { getByName: () => object } }, { deadlineMs: 50_000 });
}

/**
 * Runs `use` inside a new Durable Object, where calls reach it in one tick. Over RPC, timing would decide which of them share a
 * batch.
 */
function inObject<Result>(
  namespace: "LOCK_SERVER" | "SSTABLE_STORE",
  use: (state: DurableObjectState, client: string) => Promise<Result>,
): Promise<Result> {
  const stub: DurableObjectStub = bindings[namespace].getByName(newName());
  return runInDurableObject(stub, (_, state) => use(state, newName().slice(0, 20)));
}

const failureOf = ({ code, outcome }: KvError) => ({ code, outcome });

async function redis(...command: string[]) {
  const [reply] = await restApi(inject("redis"))([command], null);
  return reply;
}

describe("parallel calls of distributed-lock", () => {
  /** One script has a step for each lock. */
  const stepsIn = (commands: readonly Command[]) =>
    commands.flat().filter((argument) => argument === "acquire").length;

  /** Takes the locks in parallel. Each holder checks that Redis has its fencing token. */
  const lockAll = (network: Network, heldElsewhere?: string) =>
    inObject("LOCK_SERVER", async (state, client) => {
      const kv = libraryOn("LOCK_SERVER", new LockServer(state, envOf(client) as never));
      const options = { space: newName(), waitMs: 0 };
      const first = await kv.lock("first", (held) => held, options);
      const keyOf = (name: string) => first.redisKey.replace("first", name);
      if (heldElsewhere) await redis("SET", keyOf(heldElsewhere), "other", "PX", "60000");
      const steps: number[] = [];
      networks.set(client, (commands, send) => {
        if (stepsIn(commands) > 0) steps.push(stepsIn(commands));
        return network(commands, send);
      });
      const fences: number[] = [];
      const results = await Promise.all(
        NAMES.map((name) => {
          const work = async ({ fence }: { fence: number }) => {
            fences.push(fence);
            const stored = String(await redis("GET", keyOf(name)));
            return stored.includes(`.${fence}.`) ? "held in Redis" : stored;
          };
          return kv.lock(name, work, options).catch(failureOf);
        }),
      );
      networks.delete(client);
      const again = await Promise.all(
        NAMES.map((name) =>
          kv.lock(name, ({ fence }) => fence > Math.max(...fences), options).catch(() => false),
        ),
      );
      return { results, holders: fences.length, isFreeAgain: again, steps };
    });

  const ALL_HELD = {
    results: Array(CALLS).fill("held in Redis"),
    holders: CALLS,
    isFreeAgain: Array(CALLS).fill(true),
  };

  it("each get their lock once if a response is lost", async ({ expect }) => {
    const { steps, ...result } = await lockAll(losing((commands) => stepsIn(commands) > 0));
    expect(result).toEqual(ALL_HELD);
    expect(steps[0]).toBe(CALLS);
    expect(steps.length, "they are sent again").toBeGreaterThan(1);
  });

  it("each get their lock once if every request arrives twice", async ({ expect }) => {
    // The caller sees the response to the duplicate.
    const network: Network = async (commands, send) => {
      await (await send(commands)).text();
      return await send(commands);
    };
    const { steps, ...result } = await lockAll(network);
    expect(result).toEqual(ALL_HELD);
    expect(steps[0]).toBe(CALLS);
  });

  it("are not affected if another Redlock client holds one of the locks", async ({ expect }) => {
    const { steps, ...result } = await lockAll((commands, send) => send(commands), "b");
    expect(result).toEqual({
      results: ALL_HELD.results.with(1, { code: "held", outcome: "not_applied" }),
      holders: CALLS - 1,
      isFreeAgain: [true, false, true, true],
    });
    expect(steps[0]).toBe(CALLS);
  });
});

describe("parallel writes of bloom-sstable, which share a commit and never reach Redis", () => {
  beforeEach(() => ignoreStalls());

  type Write = () => ReturnType<SstableStore["write"]>;

  /** Creates the keys in parallel, and reads them after a restart. */
  const createAll = (rpc: (write: Write, key: string) => ReturnType<Write>, existing?: string) =>
    inObject("SSTABLE_STORE", async (state) => {
      const storeOn = (object: object) => libraryOn("SSTABLE_STORE", object).store("s");
      const object = new SstableStore(state, bindings);
      await storeOn(object).set(existing ?? "first", "old");
      const changedRows = () =>
        Number(state.storage.sql.exec("SELECT total_changes() AS n").one()["n"]);
      const rowsBefore = changedRows();
      const store = storeOn({
        many: object.many,
        write: (write: StoreWrite) => rpc(() => object.write(write), write.key),
      });
      const results = await Promise.all(
        NAMES.map((key) =>
          store.set(key, key, { ifAbsent: true }).then(({ version }) => version, failureOf),
        ),
      );
      const commits = changedRows() - rowsBefore;
      const restarted = storeOn(new SstableStore(state, bindings));
      const entries = await Promise.all(NAMES.map((key) => restarted.entry(key)));
      const versions = entries.map((entry) => entry?.version);
      return { results, commits, versions, values: entries.map((entry) => entry?.value) };
    });

  it("each take effect once if their responses are lost", async ({ expect }) => {
    const unanswered = new Set(NAMES);
    const { versions, ...result } = await createAll(async (write, key) => {
      const reply = await write();
      if (unanswered.delete(key)) throw new Error("Network connection lost.");
      return reply;
    });
    expect(result).toEqual({ results: versions, commits: 1, values: NAMES });
  });

  it("each take effect once if they arrive twice", async ({ expect }) => {
    const { versions, ...result } = await createAll(
      async (write) => (await Promise.all([write(), write()]))[1],
    );
    expect(result).toEqual({ results: versions, commits: 1, values: NAMES });
  });

  it("are not affected if the condition of one of them fails", async ({ expect }) => {
    const { versions, ...result } = await createAll((write) => write(), "b");
    const [a, , c, d] = versions;
    expect(result).toEqual({
      results: [a, { code: "precondition_failed", outcome: "not_applied" }, c, d],
      commits: 1,
      values: ["a", "old", "c", "d"],
    });
  });
});

describe("parallel reads of bloom-sstable, whose tables in R2 are cached in Redis", () => {
  /** Each value fills a block. */
  const VALUES = NAMES.map((name) => name.repeat(9_000));

  /** Reads the keys from a table, after a restart that has emptied the cache in memory. */
  const readAll = (network: Network) =>
    inObject("SSTABLE_STORE", async (state, client) => {
      const env = { ...envOf(client), SSTABLES: Object(bindings).TEST_TABLES };
      const object = new SstableStore(state, env as never);
      const store = libraryOn("SSTABLE_STORE", object).store("s");
      await store.batch(NAMES.map((key, at) => ({ put: { key, value: VALUES[at] } })));
      await object.flush();
      const sizes: number[] = [];
      networks.set(client, (commands, send) => {
        const reads = commands.filter(([name]) => name === "GETEX").length;
        sizes.push(reads);
        // The calls share their reads of the index and the filter.
        return reads > 1 ? network(commands, send) : send(commands);
      });
      // Without the library, whose retries would hide a failed read.
      const read = async () => {
        const restarted = new SstableStore(state, env as never);
        const replies = await Promise.all(NAMES.map((key) => restarted.get(key)));
        return replies.map((reply) =>
          reply.kind === "answered"
            ? JSON.parse(new TextDecoder().decode(reply.answer?.value))
            : reply,
        );
      };
      const values = await read();
      networks.delete(client);
      return { values, valuesFromCache: await read(), largestSize: Math.max(...sizes) };
    });

  const rejectingSecond: Network = (commands, send) =>
    send(commands.map((command, at) => (at === 1 ? REJECTED : command)));

  it.for([
    ["a response is lost", losing(isPipeline)],
    ["every request arrives twice", duplicating],
    ["Redis rejects the commands of one of them", rejectingSecond],
  ] as const)("each return their value if %s", async ([, network], { expect }) => {
    const expected = { values: VALUES, valuesFromCache: VALUES, largestSize: CALLS };
    expect(await readAll(network)).toEqual(expected);
  });
});
