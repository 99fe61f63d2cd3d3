/**
 * @module
 * Reservations, on both stores. Both clocks stand still until a test moves them.
 */
import { describe } from "vitest";
import { useBareRedis } from "../../../../local/testing/stores/use-test-stores.ts";
import { HOLDS_MAX } from "../../../../shared/protocols/rate-limiting/store-operations.ts";
import { checkByName } from "../../check.ts";
import { toHoldId } from "../../gcra.ts";
import { loadPolicy } from "../../policies.ts";
import { type PolicyDefinition, toQuotaDefinition } from "../../policy.ts";
import { settleUsage } from "../../settle-usage.ts";
import { readUsage } from "../../usage.ts";
import { createCalls } from "../calls.ts";
import { createFixture, definitionOf } from "../fixture.ts";
import { itOnBothStores } from "./both-stores.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

const DAILY = toQuotaDefinition({
  algorithm: "quota",
  limit: 10_000,
  period: "day",
  onError: "closed",
});
/** No unit refills during a test. */
const SLOW = definitionOf({ limit: 1, burst: 10_000, windowMs: DAY_MS });

// A thousand reservations in one pipeline would block the shared Redis for seconds.
const { port: redis } = useBareRedis();

async function budgetOf(definition: PolicyDefinition, { isOneIsolate = false } = {}) {
  const time = { nowMs: Date.UTC(2100, 0, 1) };
  const fixture = createFixture(redis, { clock: () => time.nowMs, storeClock: () => time.nowMs });
  const name = await createCalls(fixture).newPolicy(definition);
  const policy = await loadPolicy(fixture.request(), name);
  if (policy === null) throw new Error("no policy");
  /** A new isolate has empty caches. */
  const isolate = () => (isOneIsolate ? fixture : fixture.newIsolate());
  const request = () => isolate().request();
  return {
    time,
    check: (cost: number) => createCalls(isolate()).check(name, "ann", cost),
    left: async () => (await readUsage(request(), policy, "ann")).remaining,
    async reserve(reservation: string, cost: number, ttlMs = MINUTE_MS) {
      const hold = { id: toHoldId(reservation), ttlMs };
      const decision = await checkByName(request(), [{ policy: name, key: "ann", cost }], hold);
      return decision.kind === "judged" ? decision.results[0]?.verdict : decision;
    },
    settle: (reservation: string, units: number) =>
      settleUsage(request(), { policy, key: "ann", units, reservation }, crypto.randomUUID()),
  };
}

describe.for([DAILY, SLOW])("a reservation by $algorithm", (definition) => {
  itOnBothStores("leaves nothing to parallel calls, until it is settled", async ({ expect }) => {
    const { reserve, settle, check } = await budgetOf(definition);
    const verdicts = await Promise.all([..."abcdefgh"].map((id) => reserve(id, 4_000)));
    const held = [..."abcdefgh"].filter((_, i) => Object(verdicts[i]).allowed);
    expect(held).toHaveLength(2);
    expect(await check(2_001)).toMatchObject({ allowed: false, remaining: 2_000 });
    const [first = "", second = ""] = held;
    expect(await settle(first, 300)).toMatchObject({ units: 300, facts: { remaining: 5_700 } });
    expect(await settle(second, 0)).toMatchObject({ units: 0, facts: { remaining: 9_700 } });
    expect(await check(9_700)).toMatchObject({ allowed: true, remaining: 0 });
  });

  itOnBothStores(
    "expires exactly at the retry time reported to a rejected call",
    async ({ expect }) => {
      const { time, reserve, left } = await budgetOf(definition);
      await reserve("long", 4_000, 2 * MINUTE_MS);
      await reserve("short", 4_000);
      expect(await reserve("a", 9_000)).toMatchObject({ retryAfterMs: 2 * MINUTE_MS });
      expect(await reserve("a", 4_000)).toMatchObject({ retryAfterMs: MINUTE_MS });
      time.nowMs += MINUTE_MS - 1;
      expect(await left()).toBe(2_000);
      time.nowMs += 1;
      expect(await left()).toBe(6_000);
      time.nowMs += MINUTE_MS;
      expect(await left()).toBe(10_000);
    },
  );

  itOnBothStores(
    "reports the retry delay of a higher cost, even in an isolate with a cached rejection",
    async ({ expect }) => {
      const { reserve } = await budgetOf(definition, { isOneIsolate: true });
      await reserve("long", 4_000, 2 * MINUTE_MS);
      await reserve("short", 4_000);
      expect(await reserve("a", 4_000)).toMatchObject({ retryAfterMs: MINUTE_MS });
      expect(await reserve("a", 9_000)).toMatchObject({ retryAfterMs: 2 * MINUTE_MS });
    },
  );

  itOnBothStores("counts once when its settlement comes twice, or late", async ({ expect }) => {
    const { time, reserve, settle, left } = await budgetOf(definition);
    await reserve("twice", 4_000);
    await reserve("late", 4_000);
    await Promise.all([settle("twice", 100), settle("twice", 100)]);
    expect(await settle("twice", 700)).toMatchObject({ units: 100, isReplay: true });
    time.nowMs += MINUTE_MS;
    await reserve("other", 4_000);
    expect(await settle("late", 5_000)).toMatchObject({ units: 5_000, isReplay: false });
    await settle("late", 5_000);
    expect(await left()).toBe(900);
  });
});

describe("a reservation", () => {
  itOnBothStores("does not drain, and does not refund the usage of others", async ({ expect }) => {
    const { time, reserve, settle, check, left } = await budgetOf(
      definitionOf({ windowMs: 1_000 }),
      { isOneIsolate: true },
    );
    expect(await reserve("a", 6)).toMatchObject({ remaining: 4, resetMs: MINUTE_MS });
    time.nowMs += 30_000;
    expect(await check(4)).toMatchObject({ allowed: true, remaining: 0 });
    expect(await check(1)).toMatchObject({ retryAfterMs: 100 });
    expect(await check(2)).toMatchObject({ retryAfterMs: 200 });
    await settle("a", 0);
    expect(await left()).toBe(6);
  });

  itOnBothStores(
    "continues into the next period of a quota, and is charged there",
    async ({ expect }) => {
      const { time, reserve, settle, check, left } = await budgetOf(DAILY);
      time.nowMs += DAY_MS - 1;
      await check(5_000);
      await reserve("a", 4_000);
      time.nowMs += 1;
      expect(await left()).toBe(6_000);
      expect(await settle("a", 100)).toMatchObject({ facts: { remaining: 9_900 } });
    },
  );

  itOnBothStores("is one of at most a thousand of its key", async ({ expect }) => {
    const { reserve, check } = await budgetOf(DAILY, { isOneIsolate: true });
    await Promise.all(Array.from({ length: HOLDS_MAX - 1 }, (_, n) => reserve(`${n}`, 1)));
    expect(await reserve("last", 1)).toMatchObject({ allowed: true });
    expect(await reserve("more", 1)).toMatchObject({ allowed: false, retryAfterMs: MINUTE_MS });
    expect(await check(1)).toMatchObject({ allowed: true });
  });
});
