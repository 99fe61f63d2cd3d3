import { describe, it, vi } from "vitest";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { checkByName } from "../check.ts";
import { buildLevel, evaluateLevels } from "../gcra.ts";
import { putPolicy, readPolicy } from "../policies.ts";
import { type PolicyDefinition, type QuotaDefinition, toQuotaDefinition } from "../policy.ts";
import { readUsage, resetUsage } from "../usage.ts";
import { createCalls } from "./calls.ts";
import { createFixture, definitionOf, type Fixture } from "./fixture.ts";
import { itOnBothStores, TestObjects } from "./stores/both-stores.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** Midnight in Berlin before a day of 23 hours. */
const MIDNIGHT_MS = Date.parse("2030-03-30T23:00Z");

const { redis, direct } = useTestStores("redis");

const quota = (definition: Partial<QuotaDefinition> = {}) =>
  toQuotaDefinition({
    algorithm: "quota",
    limit: 3,
    period: "day",
    timeZone: "Europe/Berlin",
    onError: "closed",
    ...definition,
  });

/** A service and a store whose clocks the test sets, in milliseconds after midnight. */
function frozen() {
  let [nowMs, workerMs] = [MIDNIGHT_MS, MIDNIGHT_MS];
  const fixture = createFixture(redis, { storeClock: () => nowMs });
  /** An isolate with empty caches. */
  const isolate = () => {
    const fresh = fixture.newIsolate();
    fresh.setAhead(workerMs - Date.now());
    return fresh;
  };
  return {
    keys: fixture.keys,
    isolate,
    at(ms: number, aheadMs = 0) {
      nowMs = MIDNIGHT_MS + ms;
      workerMs = nowMs + aheadMs;
    },
    newPolicy: (definition: Partial<PolicyDefinition>) =>
      createCalls(isolate()).newPolicy(definition),
    check: (policy: string, cost = 1, key = "ann") =>
      createCalls(isolate()).check(policy, key, cost),
    settle: (policy: string, units: number) => createCalls(isolate()).settle(policy, units),
  };
}

describe("a quota", () => {
  itOnBothStores(
    "resets at midnight in its time zone, even on a day of 23 hours",
    async ({ expect }) => {
      const { at, newPolicy, check } = frozen();
      at(-1_000);
      const policy = await newPolicy(quota());
      expect(await check(policy, 3)).toMatchObject({ allowed: true, resetMs: 1_000 });
      const used = { allowed: false, limit: 3, remaining: 0 };
      expect(await check(policy)).toEqual({ ...used, resetMs: 1_000, retryAfterMs: 1_000 });
      at(-1);
      expect(await check(policy)).toEqual({ ...used, resetMs: 1, retryAfterMs: 1 });
      at(0);
      const first = { allowed: true, remaining: 2, resetMs: 23 * HOUR_MS };
      expect(await check(policy)).toMatchObject(first);
      at(23 * HOUR_MS - 1);
      expect(await check(policy, 3)).toMatchObject({ allowed: false, remaining: 2 });
      at(23 * HOUR_MS);
      expect(await check(policy, 3)).toMatchObject({ allowed: true, resetMs: DAY_MS });
    },
  );

  itOnBothStores("can be one of a week or of a month", async ({ expect }) => {
    const { at, newPolicy, check } = frozen();
    const week = await newPolicy(quota({ period: "week" }));
    const month = await newPolicy(quota({ period: "month" }));
    // Sunday, March 31.
    at(0);
    expect(await check(week, 3)).toMatchObject({ resetMs: 23 * HOUR_MS });
    expect(await check(month, 3)).toMatchObject({ resetMs: 23 * HOUR_MS });
    at(23 * HOUR_MS);
    expect(await check(week, 3)).toMatchObject({ allowed: true, resetMs: 7 * DAY_MS });
    expect(await check(month, 3)).toMatchObject({ allowed: true, resetMs: 30 * DAY_MS });
    at(23 * HOUR_MS + 29 * DAY_MS);
    expect(await check(week, 3)).toMatchObject({ allowed: true });
    expect(await check(month)).toMatchObject({ allowed: false, retryAfterMs: DAY_MS });
  });

  itOnBothStores("follows the store's clock, regardless of the Worker's", async ({ expect }) => {
    const { at, newPolicy, check } = frozen();
    const policy = await newPolicy(quota());
    for (const aheadMs of [60_000, -60_000, 3 * DAY_MS, -40 * DAY_MS]) {
      const key = `${aheadMs}`;
      at(-1, aheadMs);
      expect(await check(policy, 3, key), key).toMatchObject({ allowed: true, resetMs: 1 });
      expect(await check(policy, 1, key), key).toMatchObject({ allowed: false });
      at(0, aheadMs);
      expect(await check(policy, 3, key), key).toMatchObject({ allowed: true });
      expect(await check(policy, 1, key), key).toMatchObject({ allowed: false });
    }
  });

  itOnBothStores(
    "begins each period once, though the clock of the store steps back",
    async ({ expect }) => {
      const { at, newPolicy, check } = frozen();
      const policy = await newPolicy(quota());
      const allowedAt = async (ms: number, cost: number) => {
        at(ms);
        return (await check(policy, cost)).allowed;
      };
      expect(await allowedAt(-10, 3)).toBe(true);
      // Midnight has passed without any check.
      expect(await allowedAt(-5, 1)).toBe(false);
      expect(await allowedAt(10, 2)).toBe(true);
      // Usage before the clock reaches midnight again counts towards the period that has already begun.
      expect(await allowedAt(-5, 1)).toBe(true);
      expect(await allowedAt(-5, 1)).toBe(false);
      expect(await allowedAt(20, 1)).toBe(false);
      expect(await allowedAt(23 * HOUR_MS, 3)).toBe(true);
    },
  );

  itOnBothStores(
    "begins once, though two Workers know different rules of its time zone",
    async ({ expect }) => {
      const { at, keys, isolate } = frozen();
      const level = keys.quota("p", "ann");
      const rate = { revision: 1, limit: 3, windowMs: DAY_MS, burst: 3 };
      /** One of the Workers starts each day this much later. */
      const check = async (laterMs: number, cost: number) => {
        const startsMs = [-2, -1, 0, 1, 2].map((day) => MIDNIGHT_MS + laterMs + day * DAY_MS);
        const periods = () => [100, ...startsMs];
        const asked = [{ key: "ann", level, rate, cost, periods }];
        const { allowed } = await evaluateLevels(isolate().request().store, asked, {
          charges: true,
        });
        return allowed;
      };
      at(-1);
      expect(await check(0, 3)).toBe(true);
      at(0);
      expect([await check(HOUR_MS, 1), await check(0, 3), await check(HOUR_MS, 1)]).toEqual([
        false,
        true,
        false,
      ]);
      at(HOUR_MS);
      expect([await check(HOUR_MS, 1), await check(0, 1)]).toEqual([false, false]);
    },
  );

  itOnBothStores("and gcra are one decision: both count a check, or none", async ({ expect }) => {
    const { at, isolate, newPolicy, check } = frozen();
    at(0);
    const day = await newPolicy(quota({ limit: 10 }));
    const burst = await newPolicy({ limit: 4, windowMs: HOUR_MS });
    const fixture = isolate();
    const both = (cost: number) =>
      checkByName(fixture.request(), [
        { policy: burst, key: "ann", cost: 1 },
        { policy: day, key: "ann", cost },
      ]);
    expect(await both(8)).toMatchObject({ allowed: true });
    const [kept, used] = [
      { allowed: true, remaining: 3 },
      { allowed: false, remaining: 2 },
    ];
    const rejected = { allowed: false, results: [{ verdict: kept }, { verdict: used }] };
    expect(await both(3)).toMatchObject(rejected);
    expect(await both(9)).toMatchObject(rejected);
    expect(await both(2)).toMatchObject({ allowed: true });
    expect(await both(1)).toMatchObject({
      allowed: false,
      results: [{ verdict: { remaining: 2 } }, { verdict: { retryAfterMs: 23 * HOUR_MS } }],
    });
    expect(await check(burst, 2)).toMatchObject({ allowed: true, remaining: 0 });
    expect(await check(burst, 1, "bob")).toMatchObject({ allowed: true });
  });

  itOnBothStores(
    "can be read, settled and reset, and owes nothing in the next period",
    async ({ expect }) => {
      const { at, isolate, newPolicy, check, settle } = frozen();
      at(0);
      const policy = await newPolicy(quota({ limit: 10 }));
      const found = await readPolicy(isolate().request(), policy);
      if (found === null) throw new Error("no policy");
      const left = async () => (await readUsage(isolate().request(), found, "ann")).remaining;
      await check(policy, 8);
      expect(await settle(policy, -5)).toMatchObject({ units: -5, facts: { remaining: 7 } });
      expect(await settle(policy, 900)).toMatchObject({ units: 17 });
      expect(await check(policy)).toMatchObject({ allowed: false });
      await resetUsage(isolate().request(), found, "ann");
      expect(await left()).toBe(10);
      await settle(policy, 900);
      expect(await left()).toBe(0);
      at(23 * HOUR_MS);
      expect(await left()).toBe(10);
    },
  );

  it("costs one round trip, and as many commands as gcra", async ({ expect }) => {
    const fixture = createFixture(redis);
    const calls = createCalls(fixture);
    const policy = await calls.newPolicy(quota({ limit: 2 }));
    await calls.check(policy, "warm");
    const spent: number[] = [];
    for (let n = 0; n < 3; n += 1) {
      spent.push(await countCommands(direct, () => calls.check(policy)));
    }
    expect(spent).toEqual([4, 4, 3]);
    expect(await countRoundTrips(redis, () => calls.check(policy, "bob"))).toBe(1);
  });
});

describe("the policy of a quota", () => {
  itOnBothStores(
    "can change its limit and keeps what is used, but not its period or time zone",
    async ({ expect }) => {
      const { at, isolate, newPolicy, check } = frozen();
      at(0);
      const policy = await newPolicy(quota());
      await check(policy, 2);
      const put = (definition: PolicyDefinition) =>
        putPolicy(isolate().request(), policy, definition);
      expect(await put(quota())).toMatchObject({ kind: "unchanged" });
      const changed = { kind: "changed", policy: { limit: 9 } };
      expect(await put(quota({ limit: 9 }))).toMatchObject(changed);
      expect(await check(policy, 7)).toMatchObject({ allowed: true, remaining: 0 });
      for (const other of [
        quota({ limit: 9, period: "week" }),
        quota({ limit: 9, timeZone: "UTC" }),
        definitionOf({ algorithm: "fixed-window", limit: 9, windowMs: DAY_MS }),
        definitionOf({ limit: 9 }),
      ]) {
        expect(await put(other)).toMatchObject({ kind: "differs", policy: { algorithm: "quota" } });
      }
    },
  );

  it("is a fixed window for versions without quotas", async ({ expect }) => {
    const fixture = createFixture(redis);
    const policy = await createCalls(fixture).newPolicy(quota({ limit: 100 }));
    expect(await direct.hget(fixture.keys.policies, policy)).toBe(
      "1 1 fixed-window 100 86400000 100 closed 1 Europe/Berlin",
    );
  });

  it("retains usage until an hour after the period", async ({ expect }) => {
    const fixture = createFixture(redis);
    const calls = createCalls(fixture);
    const policy = await calls.newPolicy(quota({ period: "month" }));
    const { resetMs } = await calls.check(policy);
    const keptMs = await direct.pttl(fixture.keys.quota(policy, "ann"));
    expect(keptMs).toBeGreaterThan(resetMs + HOUR_MS - 5_000);
    expect(keptMs).toBeLessThanOrEqual(resetMs + HOUR_MS);
  });

  describe("with a `resetDay`", () => {
    const useAll = (fixture: Fixture, resetDay?: number) => {
      const policy = {
        ...quota({ period: "month" }),
        name: "plan",
        counter: "plan",
        revision: 1,
        resetDay,
      };
      const request = fixture.request();
      const checks = [{ ...buildLevel(request, policy, "ann"), cost: policy.limit }];
      return evaluateLevels(request.store, checks, { charges: true });
    };

    it("retains usage a month longer in Redis, even before it is set", async ({ expect }) => {
      const fixture = createFixture(redis);
      const resetMs = (await useAll(fixture)).verdicts[0]?.resetMs ?? 0;
      const extraMs = (await direct.pttl(fixture.keys.quota("plan", "ann"))) - resetMs;
      expect(Math.round(extraMs / HOUR_MS)).toBe(31 * 24 + 1);
    });

    it("still has the usage in an object if the day moves from first to last", async ({
      expect,
      onTestFinished,
    }) => {
      onTestFinished(() => void vi.useRealTimers());
      const objects = new TestObjects();
      const isAllowed = async (date: string, resetDay: number) => {
        vi.setSystemTime(new Date(date));
        return (await useAll(createFixture(redis, { objects, instance: "days" }), resetDay))
          .allowed;
      };
      expect(await isAllowed("2030-07-01T12:00Z", 1)).toBe(true);
      expect(await isAllowed("2030-08-30T21:59Z", 31)).toBe(false);
      expect(await isAllowed("2030-08-30T22:00Z", 31)).toBe(true);
    });

    it("continues the count of a record that 0.8.0 wrote", async ({ expect }) => {
      const fixture = createFixture(redis, { storeClock: () => Date.parse("2030-03-10") });
      // All three units of March 2030.
      await direct.set(fixture.keys.quota("plan", "ann"), "8035200000 24362 1 3 2678400000 3 0");
      const resetMs = Date.parse("2030-04-14T22:00Z") - Date.parse("2030-03-10");
      expect((await useAll(fixture, 15)).verdicts).toMatchObject([{ allowed: false, resetMs }]);
    });
  });
});
