/**
 * @module
 * Parallel calls of each pattern share requests to real stores, and the network loses or duplicates one of these, or the store
 * rejects one command in it.
 */
import { Hono } from "hono";
import { afterAll, beforeAll, describe, it, vi } from "vitest";
import { session, signInOrThrow } from "../../session-store/index.ts";
import { userHashOf } from "../../session-store/redis/keys.ts";
import { type Kv, type KvError, patterns, type Values } from "../index.ts";
import { BOARD, envOf, newName, POLICY } from "./transports.ts";

type Command = readonly unknown[];
type Send = (commands: readonly Command[]) => Promise<Response>;

/** What happens to the requests of one test. */
type Network = (commands: readonly Command[], send: Send) => Promise<Response>;

/** By the client name in the address of Redis. */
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

interface Pattern {
  /** Prepares a name, so that `apply` has something to work on. */
  prepare?(kv: Kv, name: string, env: object): Promise<unknown>;
  /** Has one effect. */
  apply(kv: Kv, name: string): Promise<unknown>;
  effects(kv: Kv, name: string): Promise<number | undefined>;
}

/** A second copy would be rejected. */
const createOnce = (of: (kv: Kv) => Values): Pattern => ({
  apply: (kv, name) => of(kv).set(name, 1, { ifAbsent: true }),
  effects: async (kv, name) => (await of(kv).get<number>(name)) ?? 0,
});

const signIn = new Hono().post("/:userId", session({ optional: true }), async (c) => {
  await signInOrThrow(c, { userId: c.req.param("userId") });
  return c.body(null, 204);
});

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

/** Applies the pattern to several names in parallel. The call for the name at `hastyAt` gives up early. */
async function run(
  pattern: Pattern,
  networkFor: (names: readonly string[]) => Network,
  hastyAt = -1,
) {
  const client = newName().slice(0, 20);
  const env = envOf(client);
  const kv = patterns(env, { deadlineMs: 50_000 });
  const hasty = patterns(env, { deadlineMs: 300 });
  const [first = "", ...names] = Array.from({ length: CALLS + 1 }, () => newName());
  await Promise.all([first, ...names].map((name) => pattern.prepare?.(kv, name, env)));
  // Redis learns the scripts, and the isolate the maps.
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
        ({ code }: KvError) => code,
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
    let isLost = false;
    const { sizes, ...result } = await run(pattern, () => async (commands, send) => {
      const isHit = !isLost && commands.length > 1;
      isLost ||= isHit;
      const response = await send(commands);
      if (!isHit) return response;
      await response.text();
      throw new TypeError("Network connection lost.");
    });
    expect(result).toEqual(ALL_ONCE);
    expect(sizes[0]).toBeGreaterThanOrEqual(CALLS);
    expect(sizes[1], `the retry is a batch too: ${sizes}`).toBeGreaterThanOrEqual(CALLS);
  });

  it("each take effect once if every request arrives twice", async ({ expect }) => {
    const { sizes, ...result } = await run(pattern, () => async (commands, send) => {
      const response = await send(commands);
      await (await send(commands)).text();
      return response;
    });
    expect(result).toEqual(ALL_ONCE);
    expect(sizes[0]).toBeGreaterThanOrEqual(CALLS);
  });

  it("are not affected if Redis rejects the commands of one of them", async ({ expect }) => {
    const rejected = ["EVAL", "return redis.error_reply('NOPERM this key is not allowed')", 0];
    const rejectingSecond = ([, victim = ""]: readonly string[]): Network => {
      const isVictim = (text: string) => text.includes(victim) || text.includes(userHashOf(victim));
      return (commands, send) =>
        send(commands.map((one) => (isVictim(one.join()) ? rejected : one)));
    };
    const { outcomes, effects } = await run(pattern, rejectingSecond, 1);
    expect(outcomes.map((outcome) => outcome === "ok")).toEqual([true, false, true, true]);
    expect(effects).toEqual([1, 0, 1, 1]);
  });
});
