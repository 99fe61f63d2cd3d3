/**
 * @module
 * A Worker that uses the installed package: a limiter, sessions, and the routes of all patterns.
 */
import { bloomSstable } from "edge-kv-patterns/bloom-sstable";
import { cacheAside } from "edge-kv-patterns/cache-aside";
import { createClient } from "edge-kv-patterns/client";
import { coordinatorRing } from "edge-kv-patterns/coordinator-ring";
import { distributedLock } from "edge-kv-patterns/distributed-lock";
import { leaderboard } from "edge-kv-patterns/leaderboard";
import { lineStreams } from "edge-kv-patterns/line-streams";
import { quorumConsistency } from "edge-kv-patterns/quorum-consistency";
import { rateLimit, rateLimiting } from "edge-kv-patterns/rate-limiting";
import { session, sessionStore, signInOrThrow } from "edge-kv-patterns/session-store";
import { shardingReplica } from "edge-kv-patterns/sharding-replica";
import { Hono } from "hono";

export * from "edge-kv-patterns/durable-objects";

const HOUR_MS = 3_600_000;
const gcra = { algorithm: "gcra", onError: "closed" } as const;

/** Called only by the app's own routes. */
const inside = new Hono();
inside.route(
  "/leaderboard",
  leaderboard({ caller: () => ({ tenant: "shop", scopes: ["read", "write"] }) }),
);

const app = new Hono()
  .use(
    "/api/*",
    rateLimit({
      policies: [
        { ...gcra, name: "burst", limit: 3, windowMs: HOUR_MS, burst: 3 },
        { ...gcra, name: "day", limit: 100, windowMs: 24 * HOUR_MS, burst: 100 },
      ],
      user: (c) => c.req.header("X-User"),
    }),
  )
  .get("/api/hello", (c) => c.text("hello"))
  .post("/sign-in/:user", session({ optional: true }), async (c) => {
    const { kind } = await signInOrThrow(c, {
      userId: c.req.param("user"),
      data: { theme: "light" },
    });
    return c.text(kind);
  })
  .use("/my/*", session())
  .post("/my/theme/:theme", (c) => {
    c.get("session").set("theme", c.req.param("theme"));
    return c.text("stored");
  })
  .get("/my/theme", (c) => c.text(String(c.get("session").get("theme"))))
  .post("/my/score/:score", async (c) => {
    const fetch = async (url: string, init: RequestInit) =>
      inside.fetch(new Request(url, init), c.env, c.executionCtx);
    const kv = createClient({ url: "https://inside", fetch });
    const path = { board: "weekly" };
    await kv.request("PUT /leaderboard/boards/{board}", {
      path,
      body: { order: "desc", mode: "increment", tie: "earliest" },
    });
    const { data, error } = await kv.request("POST /leaderboard/boards/{board}/scores", {
      path,
      body: { member: c.get("session").userId, score: Number(c.req.param("score")) },
    });
    return c.json(data ?? { code: error.code });
  });

app.route("/bloom-sstable", bloomSstable());
app.route("/cache-aside", cacheAside());
app.route("/coordinator-ring", coordinatorRing());
app.route("/distributed-lock", distributedLock());
app.route("/leaderboard", leaderboard());
app.route("/line-streams", lineStreams());
app.route("/quorum-consistency", quorumConsistency());
app.route("/rate-limiting", rateLimiting());
app.route("/session-store", sessionStore());
app.route("/sharding-replica", shardingReplica());

// The app's users play on its boards, and the session identifies the caller.
app.use("/game/*", session({ onNoSession: (c) => c.text("Sign in first.", 401) }));
app.route(
  "/game/boards",
  leaderboard({ caller: () => ({ tenant: "game", scopes: ["read", "write"] }) }),
);
app.route("/closed", leaderboard({ caller: () => null }));

export default app;
