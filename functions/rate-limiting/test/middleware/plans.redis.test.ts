/**
 * @module
 * Policies that a function chooses for each request. Both clocks stand still until a test moves them.
 */
import { Hono } from "hono";
import { describe, inject, it, vi } from "vitest";
import { createTap } from "../../../../local/testing/faults/redis-interceptor.ts";
import type { InlinePolicy, InlineQuota } from "../../inline/inline-policies.ts";
import { rateLimit } from "../../middleware.ts";
import { createFixture } from "../fixture.ts";
import { itOnBothStores } from "../stores/both-stores.ts";

const HOUR_MS = 3_600_000;
const HOURLY = { name: "plan", algorithm: "gcra", limit: 2, windowMs: HOUR_MS } as const;
const DAILY = { name: "plan", algorithm: "quota", limit: 2, period: "day" } as const;

type Plan = InlinePolicy | InlineQuota;

function service() {
  const time = { nowMs: Date.UTC(2030, 0, 15, 12) };
  const clock = () => time.nowMs;
  const tap = createTap(() => fixture.inspect());
  const fixture = createFixture(inject("redis"), {
    clock,
    storeClock: clock,
    wrap: tap.wrap,
  });
  const options = { access: () => fixture.request(), user: () => "ann" };
  const chosen = rateLimit({ ...options, policies: async (c) => [await c.req.json<Plan>()] });
  const app = new Hono()
    .post("/", chosen, (c) => c.text("served"))
    .get("/list", rateLimit({ ...options, policies: [HOURLY] }), (c) => c.text("served"))
    .onError((error, c) => c.text(error.message, 500));
  const call = async (plan: Plan) =>
    await app.request("/", { method: "POST", body: JSON.stringify(plan) });
  /** How many requests are allowed before one is rejected. */
  const passes = async (plan: Plan) => {
    let passed = 0;
    while (passed < 20 && (await call(plan)).ok) passed += 1;
    return passed;
  };
  return { app, call, passes, tap, time };
}

describe("policies that a function chooses", () => {
  it.for<Plan>([
    HOURLY,
    DAILY,
    { ...HOURLY, algorithm: "fixed-window" },
    { ...HOURLY, algorithm: "sliding-window" },
    { ...HOURLY, algorithm: "token-bucket" },
  ])("keep the count of $algorithm when the plan changes", async (free, { expect }) => {
    const { call, passes } = service();
    expect(await passes(free)).toBe(2);
    // Immediately, although the isolate has cached the rejection.
    const upgraded = await call({ ...free, limit: 6 });
    expect(upgraded.headers.get("RateLimit-Policy")).toContain('"plan";q=6');
    expect(upgraded.headers.get("RateLimit")).toContain('"plan";r=3');
    expect(await passes(free)).toBe(0);
    expect(await passes({ ...free, limit: 4 })).toBe(1);
    expect(await passes({ ...free, limit: 6 })).toBe(2);
  });

  itOnBothStores("keep the count of gcra under another burst and window", async ({ expect }) => {
    const { passes } = service();
    expect(await passes(HOURLY)).toBe(2);
    expect(await passes({ ...HOURLY, burst: 3 })).toBe(1);
    expect(await passes({ ...HOURLY, burst: 5, windowMs: 24 * HOUR_MS })).toBe(2);
    expect(await passes({ ...HOURLY, burst: 6, windowMs: 60_000 })).toBe(1);
  });

  it.for([
    ["a higher limit", { limit: 60 }, 60_000],
    ["a lower limit", { limit: 1 }, HOUR_MS],
    ["a shorter window", { windowMs: 60_000 }, 30_000],
  ] as const)("report the exact retry delay under %s", async ([, numbers, waitMs], { expect }) => {
    const { call, passes, time } = service();
    const plan = { ...HOURLY, burst: 2, ...numbers };
    await passes(HOURLY);
    expect(await (await call(plan)).json()).toMatchObject({ retryAfterMs: waitMs });
    time.nowMs += waitMs - 1;
    expect(await passes(plan)).toBe(0);
    time.nowMs += 1;
    expect(await passes(plan)).toBe(1);
  });

  itOnBothStores(
    "keep a quota in another time zone, and count each period separately",
    async ({ expect }) => {
      const { passes } = service();
      expect(await passes({ ...DAILY, period: "month" })).toBe(2);
      expect(await passes(DAILY)).toBe(2);
      expect(await passes({ ...DAILY, timeZone: "Europe/Berlin", limit: 3 })).toBe(1);
      expect(await passes({ ...DAILY, period: "month" })).toBe(0);
    },
  );

  itOnBothStores("leave a plan that had a higher revision", async ({ expect }) => {
    const { call, passes } = service();
    await call({ ...HOURLY, limit: 10, revision: 2 });
    expect(await passes(HOURLY)).toBe(1);
  });

  itOnBothStores("share their count with a list that has the same name", async ({ expect }) => {
    const { app, passes } = service();
    expect(await passes(HOURLY)).toBe(2);
    expect((await app.request("/list")).status).toBe(429);
  });

  it("take one round trip, and none for a cached rejection", async ({ expect }) => {
    const { call, tap } = service();
    for (let n = 0; n < 5; n += 1) await call(HOURLY);
    expect(tap.sent).toBe(3);
  });

  itOnBothStores(
    "look a time zone up once, not for each request",
    async ({ expect, onTestFinished }) => {
      const { call } = service();
      await call({ ...DAILY, timeZone: "Asia/Tokyo" });
      const formats = vi.spyOn(Intl, "DateTimeFormat");
      onTestFinished(() => formats.mockRestore());
      await call({ ...DAILY, timeZone: "Asia/Tokyo" });
      expect(formats).not.toHaveBeenCalled();
    },
  );

  itOnBothStores("fail the request when they are wrong", async ({ expect }) => {
    const { call } = service();
    const reply = await call({ ...HOURLY, limit: -1 });
    expect(reply.status).toBe(500);
    expect(await reply.text()).toContain('`limit` of the policy "plan" must be');
  });
});
