/** @module A Worker that uses the pattern named by the path, and responds with the result or the error's message. */
import { Hono } from "hono";
import { rateLimit } from "../../../rate-limiting/index.ts";
import { Ratelimit, upstashRateLimit } from "../../../rate-limiting/upstash/index.ts";
import { session, signInOrThrow } from "../../../session-store/index.ts";
import { type Kv, patterns, type Values } from "../../index.ts";

const POLICY = { name: "api", algorithm: "gcra", limit: 5, windowMs: 60_000 } as const;

async function countTwice(values: Values<object, object>) {
  const key = crypto.randomUUID();
  await values.set(key, 1);
  return await values.update<number>(key, (count) => Number(count) + 1);
}

/** Makes each request of this isolate seem to take `ms` longer, while no lease in Redis runs out. */
function slowDownRequests(ms: number): void {
  const { fetch } = globalThis;
  const now = performance.now.bind(performance);
  let addedMs = 0;
  performance.now = () => now() + addedMs;
  globalThis.fetch = (input, init) => {
    addedMs += ms;
    return fetch(input, init);
  };
}

const USES: Readonly<Record<string, (kv: Kv) => Promise<unknown>>> = {
  store: (kv) => countTwice(kv.store("counts")),
  items: (kv) => countTwice(kv.items),
  ring: (kv) => countTwice(kv.ring),
  quorum: (kv) => countTwice(kv.quorum),
  shards: (kv) => countTwice(kv.shards),
  lock: (kv) => kv.lock("outer", (held) => held.lock("inner", () => 2)),
  cached: (kv) => kv.cached("nested", () => kv.cached("nested", () => 2)),
  async deadlock(kv) {
    const { warn } = console;
    const warnings: string[] = [];
    console.warn = (line) => void warnings.push(line);
    try {
      await kv.cached("token:secret", async () => {
        await Promise.resolve();
        slowDownRequests(3_100);
        return await kv.cached("token:secret", () => 2, { deadlineMs: 3_100 });
      });
      return warnings;
    } finally {
      console.warn = warn;
    }
  },
  limiter: async (kv) => (await kv.limiter(POLICY).check("ann", { cost: 3 })).remaining,
  board: async (kv) => (await kv.leaderboard("arena", { mode: "best" }).submit("ann", 2)).score,
  async topic(kv) {
    const [topic, stop] = [
      kv.topic<number>("jobs", { retentionMs: 60_000 }),
      new AbortController(),
    ];
    await topic.send(2);
    await topic
      .group("all", {})
      .consume(({ payload }) => stop.abort(payload), { signal: stop.signal });
    return stop.signal.reason;
  },
  response: (kv) => kv.ring.set("page", new Response("text")),
};

export const app = new Hono()
  .post(
    "/session",
    rateLimit({ policies: [POLICY] }),
    session({ optional: true, deadlineMs: 10_000 }),
    async (c) => {
      await signInOrThrow(c, { userId: "ann" });
      return c.json((await c.get("session")?.cart.add("pen", 2))?.["pen"]);
    },
  )
  .post(
    "/upstash",
    upstashRateLimit({ limiter: Ratelimit.fixedWindow(5, "1 m"), prefix: "old-dates", timeout: 0 }),
    (c) => c.json(2),
  )
  .post("/:use", async (c) => {
    const kv = patterns(c.env, { deadlineMs: 50_000 });
    return c.json(await USES[c.req.param("use")]?.(kv).catch(({ message }) => message));
  });
