/**
 * @module
 * A request that is charged 8 of 10 units just before midnight, and settles later.
 */
import { type Context, Hono } from "hono";
import { describe, inject } from "vitest";
import type { InlinePolicies } from "../../inline/inline-policies.ts";
import { rateLimit } from "../../middleware.ts";
import { createFixture } from "../fixture.ts";
import { itOnBothStores } from "../stores/both-stores.ts";

const DAY_MS = 86_400_000;
const QUOTA = { name: "day", algorithm: "quota", limit: 10, period: "day" } as const;
const WINDOW = { name: "day", algorithm: "fixed-window", limit: 10, windowMs: DAY_MS } as const;

async function slowRequest(policies: InlinePolicies, workerBehindMs = 0) {
  const time = { nowMs: Date.UTC(2040, 0, 15) - 30_000, transitMs: 0 };
  const fixture = createFixture(inject("redis"), {
    clock: () => time.nowMs - workerBehindMs,
    storeClock: () => time.nowMs + time.transitMs,
  });
  const limiter = rateLimit({
    access: () => fixture.request(),
    user: () => "ann",
    policies: () => policies,
    cost: (c) => Number(c.req.param("cost")),
  });
  const app = new Hono();
  const slow = new Promise<Context>((resolve) => {
    app.get("/:cost", limiter, (c) => {
      resolve(c);
      return c.text("served");
    });
  });
  await app.request("/8");
  const c = await slow;
  return {
    time,
    settle: (units: number) => limiter.settle(c, units),
    reset: () => limiter.reset(c),
    /** Uses up what remains, and returns how much that was. */
    async spend() {
      let served = 0;
      while (served < 20 && (await app.request("/1")).ok) served += 1;
      return served;
    },
  };
}

describe.for([QUOTA, WINDOW])("a refund of a $algorithm", (policy) => {
  itOnBothStores("applies until midnight, and adds nothing to the next day", async ({ expect }) => {
    const { time, settle, spend, reset } = await slowRequest([policy]);
    time.nowMs += 29_999;
    expect([await settle(7), await spend()]).toEqual([true, 3]);
    time.nowMs += 1;
    expect([await spend(), await settle(0), await spend()]).toEqual([10, true, 0]);
    expect([await reset(), await spend()]).toEqual([true, 10]);
  });

  itOnBothStores("returns only what was charged on the same day", async ({ expect }) => {
    const { time, settle, spend } = await slowRequest([policy]);
    time.nowMs += 40_000;
    await settle(11);
    expect([await spend(), await settle(0), await spend()]).toEqual([7, true, 3]);
    await settle(11);
    time.nowMs += DAY_MS;
    expect([await spend(), await settle(0), await spend()]).toEqual([10, true, 0]);
  });
});

describe.for([0, 20_000, -20_000])("with the Worker's clock %i ms behind, a refund", (behindMs) => {
  itOnBothStores("applies only if it reaches the store before midnight", async ({ expect }) => {
    const { time, settle, spend } = await slowRequest([QUOTA], behindMs);
    time.nowMs += 29_999;
    expect(await settle(7)).toBe(true);
    expect([await spend(), await settle(6)]).toEqual([3, true]);
    time.transitMs = 1;
    expect([await spend(), await settle(0), await spend()]).toEqual([10, true, 0]);
  });
});

describe("a refund after midnight", () => {
  itOnBothStores("is dropped although the Worker's clock is behind", async ({ expect }) => {
    const { time, settle, spend } = await slowRequest([QUOTA], 20_000);
    time.nowMs += 40_000;
    expect([await spend(), await settle(0), await spend()]).toEqual([10, true, 0]);
  });

  itOnBothStores("still applies to the month", async ({ expect }) => {
    const month = { ...QUOTA, name: "month", period: "month" } as const;
    const { time, settle, spend } = await slowRequest([QUOTA, month]);
    time.nowMs += 40_000;
    expect([await spend(), await settle(0), await spend()]).toEqual([2, true, 8]);
  });

  itOnBothStores(
    "frees as much of a sliding window as the charge still weighs",
    async ({ expect }) => {
      const { time, settle, spend } = await slowRequest([
        { ...WINDOW, algorithm: "sliding-window" },
      ]);
      time.nowMs += 30_000 + DAY_MS / 2;
      expect([await spend(), await settle(0), await spend()]).toEqual([6, true, 4]);
    },
  );
});
