import { Hono } from "hono";
import { describe, it } from "vitest";
import { contextFromEnv } from "./env-context.ts";
import { honoExchange } from "./hono-exchange.ts";
import { session } from "./middleware.ts";
import { type WithSessionOptions, withSession } from "./with-session.ts";

/** A request without a cookie calls no store. */
const ENV = {
  UPSTASH_REDIS_REST_URL: "http://127.0.0.1:1",
  UPSTASH_REDIS_REST_TOKEN: "unused",
  SESSION_SECRETS: JSON.stringify({ k1: "s".repeat(32) }),
};

describe("the deadline of session()", () => {
  it("applies to the store calls behind it", async ({ expect }) => {
    const app = new Hono().get("/", session({ optional: true, deadlineMs: 9_000 }), (c) =>
      c.json(contextFromEnv(honoExchange(c)).attempts.deadline.remainingMs()),
    );
    expect(await (await app.request("/", {}, ENV)).json()).toBeGreaterThan(2_000);
  });

  it("is rejected when it is out of range", ({ expect }) => {
    expect(() => session({ deadlineMs: 2 })).toThrow("must be a number from 200 to 10000, not 2");
  });
});

it("shares options with withSession, in both forms of the upgrade steps", async ({ expect }) => {
  const origins = ["https://www.shop.example"];
  const inferred = { origins } satisfies WithSessionOptions;
  const declared: Omit<WithSessionOptions, "allowOrigin"> = { origins };
  for (const shared of [inferred, declared]) {
    const app = new Hono()
      .use(session({ ...shared, optional: true }))
      .post("/", (c) => withSession(c.req.raw, ENV, () => new Response(), shared));
    const post = async (Origin: string) =>
      (await app.request("/", { method: "POST", headers: { Origin } }, ENV)).status;
    expect([await post("https://www.shop.example"), await post("https://other.example")]).toEqual([
      200, 403,
    ]);
  }
});
