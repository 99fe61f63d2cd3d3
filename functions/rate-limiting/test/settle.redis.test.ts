import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { ALGORITHMS } from "../policy.ts";
import { createCalls } from "./calls.ts";
import { createFixture, type Fixture, MONTH_MS, storeOverride } from "./fixture.ts";
import { itOnBothStores, roundTrips } from "./stores/both-stores.ts";

const HOUR_MS = 3_600_000;
/** Windows follow the real clock, so a shorter one would end during some runs. */
const TEN = { limit: 10, windowMs: MONTH_MS } as const;

const { redis, direct } = useTestStores("redis");
let fixture: Fixture;
let calls: ReturnType<typeof createCalls>;

beforeEach(() => {
  fixture = createFixture(redis);
  calls = createCalls(fixture);
});

afterEach(() => {
  vi.useRealTimers();
});

for (const algorithm of ALGORITHMS) {
  describe(`a key that settles what it has used (${algorithm})`, () => {
    itOnBothStores("is refunded unused units, and charged for extra ones", async ({ expect }) => {
      const policy = await calls.newPolicy({ ...TEN, algorithm });
      await calls.check(policy, "ann", 8);
      expect(await calls.settle(policy, -5)).toMatchObject({
        kind: "settled",
        units: -5,
        facts: { allowed: true, limit: 10, remaining: 7, retryAfterMs: 0 },
        isReplay: false,
      });
      expect(await calls.check(policy, "ann", 7)).toMatchObject({ allowed: true, remaining: 0 });
      const owing = await calls.settle(policy, 3);
      expect(owing).toMatchObject({ units: 3, facts: { allowed: false, remaining: 0 } });
      const rejected = await calls.check(policy);
      expect(rejected).toMatchObject({ allowed: false, remaining: 0 });
      expect(rejected.retryAfterMs).toBeGreaterThan(0);
      expect(await calls.settle(policy, -4)).toMatchObject({
        units: -4,
        facts: { remaining: 1 },
      });
      expect(await calls.concurrentPasses(policy, 3)).toBe(1);
      expect(await calls.settle(policy, 0)).toMatchObject({
        units: 0,
        facts: { allowed: false },
      });
      expect(await calls.check(policy, "bob", 10)).toMatchObject({ allowed: true });
    });

    itOnBothStores("is never refunded more than it has used", async ({ expect }) => {
      const policy = await calls.newPolicy({ ...TEN, algorithm });
      expect(await calls.settle(policy, -5)).toMatchObject({ units: 0, facts: { remaining: 10 } });
      await calls.check(policy, "ann", 3);
      expect(await calls.settle(policy, -9)).toMatchObject({ units: -3, facts: { remaining: 10 } });
      expect(await calls.concurrentPasses(policy, 12)).toBe(10);
    });

    itOnBothStores("owes at most the limit", async ({ expect }) => {
      const policy = await calls.newPolicy({ ...TEN, algorithm });
      expect(await calls.settle(policy, 4)).toMatchObject({ units: 4, facts: { remaining: 6 } });
      expect(await calls.settle(policy, 1_000_000)).toMatchObject({ units: 16 });
      expect(await calls.settle(policy, 1)).toMatchObject({ units: 0, facts: { allowed: false } });
      expect(await calls.settle(policy, -11)).toMatchObject({
        units: -11,
        facts: { remaining: 1 },
      });
    });

    it("settles once, although the first reply is lost", async ({ expect }) => {
      const policy = await calls.newPolicy({ ...TEN, algorithm });
      await calls.check(policy, "ann", 8);
      await calls.settle(policy, 0);
      redis.faults.add({ target: "main", command: "EVALSHA", kind: "drop-response", count: 1 });
      const settled = { units: -3, facts: { remaining: 5 }, isReplay: false };
      expect(await calls.settle(policy, -3)).toMatchObject(settled);
    });

    itOnBothStores(
      "gets the first result again when it reuses its idempotency key",
      async ({ expect }) => {
        const policy = await calls.newPolicy({ ...TEN, algorithm });
        const again = { idempotencyKey: "job 1" };
        await calls.check(policy, "ann", 8);
        const first = await calls.settle(policy, -3, again);
        await calls.check(policy, "ann", 5);
        expect(await calls.settle(policy, -3, again)).toEqual({ ...first, isReplay: true });
        const mismatch = { kind: "idempotency_mismatch" };
        expect(await calls.settle(policy, -4, again)).toEqual(mismatch);
        // Another key may be in another Durable Object, which has its own idempotency keys.
        const ofBob = storeOverride.objects ? { units: 0, isReplay: false } : mismatch;
        expect(await calls.settle(policy, -3, { ...again, key: "bob" })).toMatchObject(ofBob);
        expect(await calls.check(policy)).toMatchObject({ allowed: false });
      },
    );

    it("leaves nothing without a TTL", async ({ expect }) => {
      const policy = await calls.newPolicy({ ...TEN, algorithm });
      await calls.settle(policy, 5);
      await calls.settle(policy, -2);
      const kept = [fixture.keys.level(policy, "ann"), `${fixture.keys.counters(policy)}:*`];
      const keys = (await Promise.all(kept.map((key) => direct.keys(key)))).flat();
      const operations = await direct.keys(`${fixture.keys.operation("")}*`);
      expect([keys.length, operations.length >= 2]).toEqual([1, true]);
      for (const key of [...keys, ...operations]) {
        expect(await direct.pttl(key), key).toBeGreaterThan(0);
      }
    });
  });
}

describe("a settlement", () => {
  itOnBothStores("counts exactly, however many arrive at once", async ({ expect }) => {
    for (const algorithm of ALGORITHMS) {
      const policy = await calls.newPolicy({ ...TEN, limit: 100, algorithm });
      const job = async () => {
        const { allowed } = await calls.check(policy, "ann", 3);
        if (allowed) await calls.settle(policy, -2);
        return allowed;
      };
      const done = await Promise.all(Array.from({ length: 60 }, job));
      const passed = done.filter((allowed) => allowed).length;
      expect(passed).toBeGreaterThanOrEqual(33);
      const left = await calls.settle(policy, 0);
      expect(left, algorithm).toMatchObject({ facts: { remaining: 100 - passed } });
    }
  });

  itOnBothStores(
    "allows checks immediately in this isolate, even after a rejection",
    async ({ expect }) => {
      for (const algorithm of ["gcra", "fixed-window"] as const) {
        const policy = await calls.newPolicy({ ...TEN, algorithm });
        expect(await calls.concurrentPasses(policy, 12)).toBe(10);
        await calls.settle(policy, -2);
        expect(await calls.concurrentPasses(policy, 12), algorithm).toBe(2);
      }
    },
  );

  itOnBothStores(
    "applies the newest policy that the key was checked against",
    async ({ expect }) => {
      const policy = await calls.newPolicy(TEN);
      const stale = createCalls(fixture.newIsolate());
      await stale.check(policy, "ann", 5);
      await calls.change(policy, { ...TEN, limit: 20 });
      await calls.check(policy);
      expect(await stale.settle(policy, -2)).toMatchObject({ facts: { limit: 20, remaining: 16 } });
    },
  );

  itOnBothStores("keeps a key waiting for at most one more window", async ({ expect }) => {
    vi.useFakeTimers({ toFake: ["Date"] });
    const startMs = Math.ceil(Date.now() / HOUR_MS) * HOUR_MS;
    for (const algorithm of ["fixed-window", "sliding-window", "token-bucket"] as const) {
      vi.setSystemTime(startMs + 1_000);
      const policy = await calls.newPolicy({ algorithm, limit: 10, windowMs: HOUR_MS });
      await calls.settle(policy, 1_000);
      const { retryAfterMs } = await calls.check(policy);
      expect(retryAfterMs, algorithm).toBeLessThanOrEqual(2 * HOUR_MS);
      vi.setSystemTime(startMs + 1_000 + retryAfterMs - 1);
      expect(await calls.check(policy), algorithm).toMatchObject({ allowed: false });
      vi.setSystemTime(startMs + 1_000 + retryAfterMs);
      expect(await calls.check(policy), algorithm).toMatchObject({ allowed: true });
    }
  });

  itOnBothStores(
    "refunds the usage that still counts from the previous window",
    async ({ expect }) => {
      vi.useFakeTimers({ toFake: ["Date"] });
      const startMs = Math.ceil(Date.now() / HOUR_MS) * HOUR_MS;
      const left = async (algorithm: (typeof ALGORITHMS)[number]) => {
        vi.setSystemTime(startMs - 1_000);
        const policy = await calls.newPolicy({ algorithm, limit: 10, windowMs: HOUR_MS });
        await calls.check(policy, "ann", 10);
        vi.setSystemTime(startMs + HOUR_MS / 2);
        const { remaining } = await calls.check(policy, "ann", 2);
        const settled = await calls.settle(policy, -6);
        return [remaining, settled.kind === "settled" && [settled.units, settled.facts.remaining]];
      };
      expect(await left("sliding-window")).toEqual([3, [-6, 7]]);
      expect(await left("fixed-window")).toEqual([8, [-2, 10]]);
    },
  );

  itOnBothStores("takes one round trip", async ({ expect }) => {
    for (const algorithm of ALGORITHMS) {
      const policy = await calls.newPolicy({ ...TEN, algorithm });
      await calls.settle(policy, 1);
      expect(await roundTrips(redis, () => calls.settle(policy, -1)), algorithm).toBe(1);
    }
  });
});
