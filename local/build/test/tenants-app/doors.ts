/**
 * @module
 * Each way into the library, as `POST /<door>` on a tenant's host. All tenants use the same user ID, keys and names.
 * A door adds one use to its data, and responds with the number of uses that it finds there.
 */
import { env, waitUntil } from "cloudflare:workers";
import { type Kv, patterns } from "edge-kv-patterns";
import { bloomSstable } from "edge-kv-patterns/bloom-sstable";
import { cacheAside } from "edge-kv-patterns/cache-aside";
import { createClient } from "edge-kv-patterns/client";
import { consumers } from "edge-kv-patterns/consumers";
import { coordinatorRing } from "edge-kv-patterns/coordinator-ring";
import { distributedLock } from "edge-kv-patterns/distributed-lock";
import { kvNamespace } from "edge-kv-patterns/kv-namespace";
import { leaderboard } from "edge-kv-patterns/leaderboard";
import { lineStreams } from "edge-kv-patterns/line-streams";
import { quorumConsistency } from "edge-kv-patterns/quorum-consistency";
import { rateLimit, rateLimiting } from "edge-kv-patterns/rate-limiting";
import {
  type CurrentSession,
  session,
  sessionStore,
  signInOrThrow,
  type Visitor,
  withSession,
  withVisitor,
} from "edge-kv-patterns/session-store";
import { shardingReplica } from "edge-kv-patterns/sharding-replica";
import { tooling } from "edge-kv-patterns/tooling";
import storeDriver from "edge-kv-patterns/unstorage";
import { Ratelimit, upstashRateLimit } from "edge-kv-patterns/upstash-ratelimit";
import { type Context, Hono } from "hono";
import { HTTPException } from "hono/http-exception";

export {
  LockServer,
  QuorumKeeper,
  RingCoordinator,
  ShardDirectory,
  SstableStore,
} from "edge-kv-patterns/durable-objects";

/** It needs escaping, which the guide's erasure must not repeat. */
const NAME = "ann|1";
const LIMIT = { algorithm: "gcra", limit: 10, windowMs: 86_400_000 } as const;
const deadlineMs = 10_000;

const addOne = (count: unknown) => Number(count ?? 0) + 1;
const kvOf = (env: unknown, tenant: string) => patterns(env, { tenant, deadlineMs: 50_000 });
const tenant = (c: Context) =>
  new URL(c.req.url).hostname.replace(".localhost", "").replace("-", ":");

async function cached(kv: Kv, id: string, options: object) {
  const value = crypto.randomUUID();
  return (await kv.cached(id, () => value, { ttlMs: 3_000_000, ...options })) === value ? 1 : 2;
}

const METHODS: Record<string, (kv: Kv) => Promise<unknown>> = {
  store: (kv) => kv.store(NAME).update(NAME, addOne),
  items: (kv) => kv.items.update("ann", addOne),
  ring: (kv) => kv.ring.update(NAME, addOne),
  quorum: (kv) => kv.quorum.update(NAME, addOne),
  shards: (kv) => kv.shards.update(NAME, addOne),
  leaderboard: async (kv) =>
    (await kv.leaderboard(NAME, { mode: "increment" }).submit(NAME, 1)).score,
  limiter: async (kv) =>
    10 - (await kv.limiter({ name: "inline", ...LIMIT }).check(NAME)).remaining,
  policy: async (kv) => 10 - (await kv.rateLimit(NAME, LIMIT).check(NAME)).remaining,
  blocked: async (kv) =>
    (await kv.limiter({ name: "once", ...LIMIT, limit: 1 }).check(NAME)).allowed ? 1 : 2,
  cached: (kv) => cached(kv, NAME, {}),
  "local-copy": (kv) => cached(kv, "copy", { maxStaleMs: 30_000 }),
  async lock(kv) {
    const { error } = await kv.request("POST /distributed-lock/{space}/locks/{name}/acquire", {
      path: { space: "main", name: "ann" },
      body: { owner: crypto.randomUUID(), ttlMs: 300_000, waitMs: 0 },
    });
    if (!error) return 1;
    return await kv
      .lock("ann", () => "not held", { waitMs: 0 })
      .catch(({ code }) => (code === "held" ? 2 : code));
  },
  async topic(kv) {
    await kv.topic(NAME).send("hello");
    return (await kv.topic(NAME).stats()).length;
  },
  async sessions(kv) {
    await kv.request("POST /session-store/sessions", { body: { userId: NAME } });
    return (await kv.sessions(NAME).list()).length;
  },
  async "kv-namespace"(kv) {
    const namespace = kvNamespace(kv.store("namespace"));
    await namespace.put(crypto.randomUUID(), "used");
    return (await namespace.list()).keys.length;
  },
  async unstorage(kv) {
    const driver = storeDriver({ store: kv.store("unstorage") });
    await driver.setItem(crypto.randomUUID(), "used");
    return (await driver.getKeys()).length;
  },
};

function countInSession(current: CurrentSession | undefined) {
  current?.set("uses", addOne(current.get("uses")));
  return Response.json(current?.get("uses") ?? null, { status: current ? 200 : 401 });
}
const visit = (visitor: Visitor) => countInSession(visitor.session);
const optionsOf = (c: Context) => ({ tenant: () => tenant(c), deadlineMs });

/** All clients have the same `fetch`, as they would in Node, so that their updates could share a write. */
const toMount = async (url: string, init: RequestInit) =>
  await app.fetch(new Request(url, init), env, { waitUntil } as ExecutionContext);

const app: Hono = new Hono();
app.route(
  "/_kv",
  tooling({
    patterns: [
      bloomSstable,
      cacheAside,
      coordinatorRing,
      distributedLock,
      leaderboard,
      lineStreams,
      quorumConsistency,
      rateLimiting,
      sessionStore,
      shardingReplica,
    ],
  }),
);
app.route("/line-streams", lineStreams());
for (const [door, use] of Object.entries(METHODS)) {
  app.post(`/patterns/${door}`, async (c) => Response.json(await use(kvOf(c.env, tenant(c)))));
  app.post(`/client/${door}`, async (c) => {
    const options = { url: "http://app/_kv", key: "operator", fetch: toMount, deadlineMs: 50_000 };
    return Response.json(await use(createClient({ ...options, tenant: tenant(c) })));
  });
}
app.post("/with-session", (c) => withSession(c.req.raw, c.env, visit, optionsOf(c)));
app.post("/with-visitor", (c) =>
  withVisitor({ headers: c.req.raw.headers, cookies: new Map() }, c.env, visit, optionsOf(c)),
);

app.use(session({ tenant, optional: true, deadlineMs }));
app.post("/session", session(), (c) => countInSession(c.get("session")));
app.post("/sign-in", async (c) => {
  await signInOrThrow(c, { userId: "bob" });
  return c.json((await kvOf(c.env, tenant(c)).sessions("bob").list()).length);
});
app.post("/adopt", async (c: Context) => {
  await signInOrThrow(c, { userId: "ann", adopt: true });
  return countInSession(c.get("session"));
});
app.post(
  "/rate-limit",
  rateLimit({
    tenant,
    user: () => "ann",
    policies: [{ name: "list", ...LIMIT }],
    timeoutMs: 9_000,
  }),
  (c) => c.json(null),
);
app.post(
  "/upstash",
  upstashRateLimit({
    limiter: Ratelimit.tokenBucket(10, "1 d", 10),
    timeout: 0,
    user: () => "ann",
  }),
  (c) => c.json(null),
);
app.use("/session-store/*", session({ tenant }));
app.route("/session-store", sessionStore({ caller: () => null }));
app.onError((error, c) =>
  error instanceof HTTPException ? error.getResponse() : c.json(String(error.stack), 500),
);

export const StreamMonitor = consumers({
  jobs: { count: ({ tenant }, env) => kvOf(env, tenant).store("jobs").increment("uses") },
});

export default app;
