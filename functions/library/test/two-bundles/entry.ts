/** A Worker's own entry around the output of a framework. The test bundles `site.ts` separately. */
import { Hono } from "hono";
import { UpstreamError } from "../../../../shared/kernel/errors.ts";
import { warnOnce } from "../../../../shared/kernel/warnings.ts";
import { RequestMemory } from "../../../http/request/memory-limit.ts";
import { consumers } from "../../../line-streams/consumers/index.ts";
import { monitoring } from "../../../monitoring/index.ts";
import { rateLimit } from "../../../rate-limiting/index.ts";
import { depsFor } from "../../../runtime/deps.ts";
import { type SessionVariables, session } from "../../../session-store/index.ts";
import * as own from "../../index.ts";
import * as site from "./site.ts";

export { LockServer, MetricsHub } from "../../../../durable-objects/index.ts";

const events: unknown[] = [];

export const StreamMonitor = consumers({
  orders: { mails: ({ payload }) => events.push(payload) },
  ledger: { partitions: 1, books() {} },
});

const limited = (name: string, limit: number) =>
  rateLimit({ policies: [{ name, algorithm: "fixed-window", limit, windowMs: 86_400_000 }] });

class AppError extends own.KvError {}

export const app = new Hono<{ Bindings: object; Variables: Partial<SessionVariables> }>()
  .get("/events", (c) => c.json(events))
  .get("/send", async (c) => c.json(await site.patterns(c.env).topic("orders").send("consumed")))
  .get("/recreate", async (c) => {
    const topic = site.patterns(c.env).topic("ledger");
    await topic.send(1);
    await topic.destroy();
    await topic.send(2);
    return c.json((await topic.stats()).partitions.length);
  })
  .get("/lock", async (c) => c.text(await site.patterns(c.env).lock("a", () => "locked")))
  .get("/lock-after-response", (c) => {
    void site.patterns(c.env).lock("b", () => events.push("outlived"));
    return c.text("started");
  })
  .get("/errors", async (c) => {
    const thrown = await site.patterns(c.env).leaderboard("missing").top().catch(identity);
    const errors = {
      thrown,
      refused: new site.Refused({ code: "", detail: "", status: 0, retryable: false }),
      lockRefused: new site.LockRefused("held"),
      lockLost: new site.LockLost(),
      messageLost: new site.MessageLost(),
      upstream: new site.UpstreamError({
        dependency: "redis",
        fault: "timeout",
        outcome: "unknown",
      }),
      json: JSON.parse('{ "name": "KvError", "constructor": { "brand": "KvError@1" } }'),
    };
    const { KvError, Refused, LockRefused, LockLost, MessageLost } = own;
    const types = { KvError, Refused, LockRefused, LockLost, MessageLost, UpstreamError, AppError };
    const typesOf = (error: unknown) =>
      Object.entries(types).flatMap(([name, type]) => (error instanceof type ? [name] : []));
    return c.json(Object.entries(errors).map(([name, error]) => [name, ...typesOf(error)]));
  })
  .get("/foreign-pattern", async (c) => {
    const board = own.patternsOf(site.leaderboard)(c.env).leaderboard("missing");
    return c.json({ ...Object(await board.submit("ann", 1).catch(identity)) });
  })
  .get("/memory", (c) => {
    const deps = depsFor(c.env, { deadlineMs: 1_000, waitUntil: () => {} });
    const requests = [new RequestMemory(deps, "main"), new site.RequestMemory(deps, "main")];
    const granted = requests.map((request) => request.take(50 * 1024 * 1024));
    for (const request of requests) request.release();
    return c.json(granted);
  })
  .get("/warn", (c) => {
    for (const warn of [warnOnce, site.warnOnce]) warn("a shared warning");
    return c.text("warned");
  })
  .get("/api", limited("api", 2), (c) => c.text("served"))
  .use("/site/nested", limited("nested", 5))
  .use("/site/sign-in", session({ optional: true, deadlineMs: 10_000 }), async (c, next) => {
    await next();
    c.header("Signed-In", c.get("session")?.userId);
  })
  .route("/site", site.pages)
  .route("/", monitoring({ caller: () => ({ scopes: ["operator"] }) }));

function identity(error: unknown): unknown {
  return error;
}
