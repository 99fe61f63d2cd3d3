import { consumers, PermanentError } from "edge-kv-patterns/consumers";
import { leaderboard } from "edge-kv-patterns/leaderboard";
import { lineStreams } from "edge-kv-patterns/line-streams";
import { rateLimiting } from "edge-kv-patterns/rate-limiting";
import { session, sessionStore, signInOrThrow } from "edge-kv-patterns/session-store";
import { tooling } from "edge-kv-patterns/tooling";
import { Hono } from "hono";

export { LimitCounter } from "edge-kv-patterns/durable-objects";

export const StreamMonitor = consumers({
  jobs: {
    picky: {
      retryMs: 100,
      maxDeliveries: 2,
      handle({ payload }) {
        if (payload === "flaky") throw new Error("Try again");
        if (payload === "invalid") throw new PermanentError("Invalid");
      },
    },
  },
});

export default new Hono()
  .route("/admin/kv", tooling({ patterns: [leaderboard, lineStreams, rateLimiting, sessionStore] }))
  .post("/sign-up", session({ optional: true }), async (c) => {
    const { name } = await c.req.parseBody();
    await signInOrThrow(c, { userId: String(name), data: { role: "new" } });
    return c.redirect("/my/role");
  })
  .use("/my/*", session())
  .get("/my/role", (c) => c.text(`${c.get("session").userId}: ${c.get("session").get("role")}`))
  .post("/my/rotate", async (c) => {
    await c.get("session").rotateOrThrow("login");
    return c.redirect("/my/role");
  });
