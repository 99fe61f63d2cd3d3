/** What a framework would bundle: the app's routes, with their own copy of the package and of Hono. */
import { Hono } from "hono";
import { rateLimit } from "../../../rate-limiting/index.ts";
import { session, signInOrThrow } from "../../../session-store/index.ts";

export { UpstreamError } from "../../../../shared/kernel/errors.ts";
export { warnOnce } from "../../../../shared/kernel/warnings.ts";
export { RequestMemory } from "../../../http/request/memory-limit.ts";
export { leaderboard } from "../../../leaderboard/index.ts";
export { LockLost, LockRefused, MessageLost, patterns, Refused } from "../../index.ts";

const limited = (name: string, limit: number) =>
  rateLimit({ policies: [{ name, algorithm: "fixed-window", limit, windowMs: 86_400_000 }] });

export const pages = new Hono()
  .get("/api", limited("api", 2), (c) => c.text("served"))
  .get("/nested", limited("nested", 5), (c) => c.text("served"))
  .get("/account", session(), (c) => c.text(c.get("session").userId))
  .get("/sign-in", async (c) => {
    await signInOrThrow(c, { userId: c.req.query("user") ?? "" });
    return c.text("welcome");
  });
