/** A user's Worker, with one route for each operation whose round trips are pinned. */
import { type Context, Hono } from "hono";
import { QUIET_MICROTASKS } from "../../../../shared/kernel/batching/tick.ts";
import { rateLimit } from "../../../rate-limiting/index.ts";
import { session, signInOrThrow } from "../../../session-store/index.ts";
import { type Kv, patterns } from "../../index.ts";

const HOUR_MS = 3_600_000;
const BOARD = { order: "desc", mode: "increment", tie: "earliest" } as const;
const RULE = { algorithm: "gcra", limit: 1_000_000, windowMs: HOUR_MS, onError: "closed" } as const;

const limiter = rateLimit({ policies: [{ name: "middleware", ...RULE }] });
const newId = () => crypto.randomUUID();
const cached = (kv: Kv, id: string) => kv.cached(id, async () => "value", { ttlMs: HOUR_MS });

type Work = (kv: Kv, key: string) => Promise<unknown>;

const once = (work: Work) => async (c: Context) => c.json(await work(patterns(c.env), "key"));

/** Each call has a `patterns(env)` of its own. */
const parallel = (count: number, work: Work) => async (c: Context) => {
  const keys = Array.from({ length: count }, (_, index) => `key-${index}`);
  return c.json(await Promise.all(keys.map((key) => work(patterns(c.env), key))));
};

const hit: Work = cached;
const staleHit: Work = (kv, key) =>
  kv.cached(key, async () => "value", { ttlMs: HOUR_MS, maxStaleMs: HOUR_MS });
const miss: Work = (kv) => cached(kv, newId());
const submit: Work = (kv, key) => kv.leaderboard("arena", BOARD).submit(key, 1);
const top: Work = (kv) => kv.leaderboard("arena", BOARD).top();
const send: Work = (kv) => kv.topic("orders").send(1);
const check: Work = (kv, key) => kv.rateLimit("library", RULE).check(key);
const itemSet: Work = (kv, key) => kv.items.set(key, 1);
const itemHit: Work = (kv, key) => kv.items.get(key);
const sessions: Work = (kv, key) => kv.sessions(key).list();
/** Such an id is hashed with `crypto.subtle`. */
const longHit: Work = (kv, key) => cached(kv, key.padEnd(1_000, "/"));
const mixed: Work = (kv, key) =>
  Promise.all([hit, longHit, submit, top, send, check, itemHit, sessions].map((of) => of(kv, key)));

/** Like a `patterns(env)` at module level, it serves all requests. */
let shared: Kv | undefined;
/** Binds a `StreamMonitor` that the app does not export, so a cold isolate asks it which groups to wake. */
let senderEnv: object | undefined;

export const app = new Hono<{ Bindings: object }>()
  .post("/sign-in", session({ optional: true }), async (c) => {
    await signInOrThrow(c, { userId: "ada" });
    return c.json(null);
  })
  .post("/limit", limiter, (c) => c.json(null))
  .post("/session", session(), (c) => c.json(null))
  .post("/check", once(check))
  .post("/submit", once(submit))
  .post("/top", once(top))
  .post("/send", once(send))
  .post("/send-to-other-worker", async (c) => {
    senderEnv ??= { ...c.env, STREAM_MONITOR: Reflect.get(c.env, "OTHER_WORKERS_MONITOR") };
    await send(patterns(senderEnv), "");
    return c.body(null);
  })
  .post("/cached-hit", once(hit))
  .post("/cached-miss", once(miss))
  .post("/page", limiter, session(), parallel(2, hit))
  .post("/page-stale", limiter, session(), parallel(2, staleHit))
  .post("/page-miss", limiter, session(), parallel(2, miss))
  .post("/all-hits", parallel(20, hit))
  .post("/all-misses", parallel(20, miss))
  .post("/all-submits", parallel(20, submit))
  .post("/set-items", parallel(20, itemSet))
  .post("/all-items", parallel(20, itemHit))
  .post(
    "/all-item-misses",
    parallel(20, (kv) => kv.items.get(newId())),
  )
  .post(
    "/all-shards",
    parallel(20, (kv, key) => kv.shards.get(key)),
  )
  .post(
    "/all-ring",
    parallel(20, (kv, key) => kv.ring.get(key)),
  )
  .post(
    "/all-quorum",
    parallel(20, (kv, key) => kv.quorum.get(key)),
  )
  .post(
    "/all-shard-sets",
    parallel(20, (kv, key) => kv.shards.set(key, 1)),
  )
  .post(
    "/all-ring-sets",
    parallel(20, (kv, key) => kv.ring.set(key, 1)),
  )
  .post(
    "/all-quorum-sets",
    parallel(20, (kv, key) => kv.quorum.set(key, 1)),
  )
  .post("/mixed", parallel(2, mixed))
  .post("/shared/:visitor", async (c) => {
    shared ??= patterns(c.env);
    const kv = shared;
    const ids = [1, 2, 3].map((index) => `${c.req.param("visitor")}-${index}`);
    await Promise.all(ids.map((id) => kv.forget(id)));
    return c.json(null);
  })
  .post("/terminated", async (c) => {
    void patterns(c.env).forget("terminated");
    // Long enough for the call to join a batch, but too short for the batch to be sent.
    for (let passed = 0; passed < QUIET_MICROTASKS / 2; passed += 1) await null;
    // Like the CPU limit, this stops JavaScript at once and discards its pending microtasks.
    return Reflect.get(c.executionCtx, "abort").call(c.executionCtx);
  });
