/**
 * @module
 * An app with its own types. This file fails to compile if a callback rejects the app's context, or if one of the
 * package's middlewares erases the app's types for later routes.
 */
import { leaderboard } from "edge-kv-patterns/leaderboard";
import { rateLimit } from "edge-kv-patterns/rate-limiting";
import { type SessionVariables, session, signInOrThrow } from "edge-kv-patterns/session-store";
import { type Context, Hono } from "hono";

interface AppEnv {
  Bindings: { PARTNER: string };
  Variables: SessionVariables & { plan: "free" | "paid" };
}

const policies = [{ name: "api", algorithm: "gcra", limit: 100, windowMs: 60_000 }] as const;
const costOf = (plan: AppEnv["Variables"]["plan"]) => (plan === "free" ? 2 : 1);

const tokens = rateLimit({ policies, onLimited: (c) => c.text(c.env.PARTNER) });

const app = new Hono<AppEnv>()
  .use("/my/*", session())
  .use(session({ onNoSession: (c) => c.text(c.env.PARTNER) }))
  .use(session<AppEnv>({ onNoSession: (c) => c.text(c.get("plan")) }))
  .use("/my/*", rateLimit({ policies, user: (c) => c.get("session").userId }))
  .use(rateLimit({ policies, apiKey: (c) => c.env.PARTNER, cost: (c) => costOf(c.get("plan")) }))
  .use(rateLimit<AppEnv>({ policies, cost: (c) => costOf(c.get("plan")) }))
  // @ts-expect-error: the types of the app are known here, and it has no such variable
  .use(rateLimit<AppEnv>({ policies, cost: (c) => costOf(c.get("plam")) }))
  .use(rateLimit({ policies, cost: (c: Context<AppEnv>) => costOf(c.get("plan")) }))
  .use(
    rateLimit<AppEnv>({
      policies: async (c) => [
        { name: "plan", algorithm: "quota", limit: costOf(c.get("plan")), period: "day" },
      ],
    }),
  )
  .use(rateLimit({ policies: (c) => [{ ...policies[0], limit: costOf(c.get("plan")) }] }))
  .post("/my/:id", tokens, async (c) => {
    await tokens.settle(c, costOf(c.get("plan")));
    await tokens.reset(c);
    await signInOrThrow(c, { userId: c.get("session").userId });
    // @ts-expect-error: the path has no such part
    c.req.param("name") satisfies string;
    return c.text(c.req.param("id"));
  });

app.route(
  "/a",
  leaderboard({ caller: (c) => ({ tenant: c.get("session").userId, scopes: ["read", "write"] }) }),
);
app.route(
  "/b",
  leaderboard({
    caller: (c: Context<AppEnv>) => ({ tenant: c.get("plan"), scopes: ["read", "write"] }),
  }),
);

/** An untyped app gets the session's types. */
export const untyped = new Hono()
  .use("/my/*", session(), tokens)
  .get("/my/name", (c) => c.text(c.get("session").userId));

/** With `optional`, the session may be missing, even if the option's value is unknown at compile time. */
export const open = [true as const, Math.random() < 0.5].map((optional) =>
  new Hono().use(session({ optional })).get("/", (c) => {
    // @ts-expect-error: a visitor has none
    c.get("session").userId;
    return c.json(c.get("session")?.cart.items ?? {});
  }),
);

export const shop = new Hono()
  .get("/", session({ optional: true }), (c) => {
    // @ts-expect-error: a visitor has none
    return c.text(c.get("session").userId);
  })
  .post("/cart/:sku", session({ optional: undefined }), async (c) => {
    const idempotencyKey = c.req.header("Idempotency-Key");
    return c.json(await c.get("session").cart.add(c.req.param("sku"), 1, { idempotencyKey }));
  });

export const partial = new Hono<{ Variables: Partial<SessionVariables> }>()
  .use(session({ optional: true }))
  .get("/my", session(), (c) => c.text(c.get("session").userId));

export default app;
