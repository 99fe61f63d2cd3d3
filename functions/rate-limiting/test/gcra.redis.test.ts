import { beforeEach, describe, it } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import type { Rate } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import { checkByName } from "../check.ts";
import { evaluateLevels } from "../gcra.ts";
import { readUsage } from "../usage.ts";
import { createCalls } from "./calls.ts";
import { createFixture, type Fixture } from "./fixture.ts";
import { itOnBothStores } from "./stores/both-stores.ts";

const HOUR_MS = 3_600_000;
const NOW_MS = 1_800_000_000_000;

const { redis, direct } = useTestStores("redis");
let fixture: Fixture;
let calls: ReturnType<typeof createCalls>;

beforeEach(() => {
  fixture = createFixture(redis);
  calls = createCalls(fixture);
});

/** One level of a limiter whose clock the test sets. */
function frozenLevel(start = NOW_MS) {
  let nowMs = start;
  const frozen = createFixture(redis, { storeClock: () => nowMs });
  const level = frozen.keys.level("p", crypto.randomUUID());
  return {
    at(ms: number) {
      nowMs = start + ms;
      return this;
    },
    async check(rate: Rate, cost = 1) {
      const { store } = frozen.request();
      const reply = await evaluateLevels(store, [{ key: "ann", level, rate, cost }], {
        charges: true,
      });
      return { ...reply.verdicts[0], wasStale: reply.wasStale };
    },
  };
}

const rate = (revision: number, limit: number, windowMs: number, burst = limit): Rate => ({
  revision,
  limit,
  windowMs,
  burst,
});

describe("a limit of 100 in an hour", () => {
  itOnBothStores(
    "lets exactly 100 of 200 concurrent checks pass, five times in a row",
    async ({ expect }) => {
      const passed: number[] = [];
      for (let round = 0; round < 5; round += 1) {
        const policy = await calls.newPolicy({ limit: 100, windowMs: HOUR_MS });
        passed.push(await calls.concurrentPasses(policy, 200));
      }
      expect(passed).toEqual(Array.from({ length: 5 }, () => 100));
    },
  );

  itOnBothStores(
    "is one limit for isolates whose clocks are five seconds apart",
    async ({ expect }) => {
      const other = fixture.newIsolate();
      fixture.setAhead(5_000);
      other.setAhead(-5_000);
      const policy = await calls.newPolicy({ limit: 100, windowMs: 1_000, burst: 100 });
      const started = Date.now();
      const both = await Promise.all([
        calls.concurrentPasses(policy, 150),
        createCalls(other).concurrentPasses(policy, 150),
      ]);
      const tookMs = Date.now() - started;
      const passed = both[0] + both[1];
      expect(passed).toBeGreaterThanOrEqual(100);
      expect(passed).toBeLessThanOrEqual(101 + tookMs / 10);
    },
  );
});

describe("a check", () => {
  itOnBothStores(
    "is allowed exactly at the reported retry time, and not a millisecond earlier",
    async ({ expect }) => {
      const level = frozenLevel();
      const five = rate(1, 5, 1_000);
      for (let n = 4; n >= 0; n -= 1) {
        expect(await level.check(five)).toMatchObject({ allowed: true, remaining: n });
      }
      expect(await level.check(five)).toMatchObject({
        allowed: false,
        remaining: 0,
        resetMs: 1_000,
        retryAfterMs: 200,
      });
      expect(await level.at(199).check(five)).toMatchObject({ allowed: false, retryAfterMs: 1 });
      expect(await level.at(200).check(five)).toMatchObject({ allowed: true, retryAfterMs: 0 });
    },
  );

  itOnBothStores("that is rejected consumes nothing, whatever it costs", async ({ expect }) => {
    const level = frozenLevel();
    const ten = rate(1, 10, 1_000);
    await level.check(ten, 9);
    for (let n = 0; n < 5; n += 1) {
      expect(await level.check(ten, 3)).toMatchObject({ allowed: false, retryAfterMs: 200 });
    }
    expect(await level.check(ten, 1)).toMatchObject({ allowed: true, remaining: 0 });
  });

  itOnBothStores(
    "gains nothing when the clock of the store steps back, and loses at most one window",
    async ({ expect }) => {
      const level = frozenLevel();
      const ten = rate(1, 10, 1_000);
      await level.check(ten, 10);
      expect(await level.at(-60_000).check(ten)).toMatchObject({
        allowed: false,
        retryAfterMs: 1_100,
      });
      expect(await level.at(0).check(ten)).toMatchObject({ allowed: false });
      const jumped = frozenLevel();
      await jumped.at(HOUR_MS).check(ten, 10);
      await jumped.at(0).check(ten, 1);
      expect(await jumped.at(1).check(ten, 1)).toMatchObject({
        allowed: false,
        retryAfterMs: 1_099,
      });
      expect(await jumped.at(1_099).check(ten, 1)).toMatchObject({
        allowed: false,
        retryAfterMs: 1,
      });
      expect(await jumped.at(1_100).check(ten, 1)).toMatchObject({ allowed: true, remaining: 0 });
      const twice = frozenLevel();
      await twice.at(HOUR_MS).check(ten, 10);
      await twice.at(1_000).check(ten);
      expect(await twice.at(0).check(ten)).toMatchObject({ allowed: false, retryAfterMs: 1_100 });
      await twice.at(HOUR_MS).check(ten);
      expect(await twice.at(9_000).check(ten)).toMatchObject({
        allowed: false,
        retryAfterMs: 1_100,
      });
      expect(await twice.at(10_100).check(ten)).toMatchObject({ allowed: true });
      expect(await twice.at(10_200).check(ten)).toMatchObject({ allowed: true, remaining: 0 });
      expect(await twice.at(10_200).check(ten)).toMatchObject({
        allowed: false,
        retryAfterMs: 100,
      });
    },
  );

  itOnBothStores(
    "of cost 1 gets the same result as reading the usage, and reading changes nothing",
    async ({ expect }) => {
      const policy = await calls.newPolicy({ limit: 2, windowMs: HOUR_MS });
      const [known] = await Promise.all([
        checkByName(fixture.request(), [{ policy, key: "ann", cost: 1 }]),
      ]);
      const found = known.kind === "judged" ? known.results[0]?.policy : undefined;
      if (!found) throw new Error("no policy");
      const peek = () => readUsage(fixture.request(), { ...found, ...definition(2) }, "ann");
      expect(await peek()).toMatchObject({ allowed: true, limit: 2, remaining: 1 });
      expect(await peek()).toMatchObject({ allowed: true, limit: 2, remaining: 1 });
      await calls.check(policy);
      expect(await peek()).toMatchObject({ allowed: false, remaining: 0 });
      const untouched = await readUsage(fixture.request(), { ...found, ...definition(2) }, "bob");
      expect(untouched).toEqual({
        allowed: true,
        limit: 2,
        remaining: 2,
        resetMs: 0,
        retryAfterMs: 0,
      });
      expect(await direct.exists(fixture.keys.level(policy, "bob"))).toBe(0);
    },
  );
});

const definition = (limit: number) => ({
  algorithm: "gcra" as const,
  limit,
  windowMs: HOUR_MS,
  burst: limit,
  onError: "closed" as const,
  revision: 1,
});

describe("checks by several policies", () => {
  itOnBothStores("are all charged or none, and each has its own result", async ({ expect }) => {
    const wide = await calls.newPolicy({ limit: 100, windowMs: HOUR_MS });
    const narrow = await calls.newPolicy({ limit: 2, windowMs: HOUR_MS });
    const both = () =>
      checkByName(fixture.request(), [
        { policy: wide, key: "ann", cost: 10 },
        { policy: narrow, key: "ann", cost: 1 },
      ]);
    expect(await both()).toMatchObject({ allowed: true });
    expect(await both()).toMatchObject({ allowed: true });
    expect(await both()).toMatchObject({
      allowed: false,
      results: [
        { verdict: { allowed: true, limit: 100, remaining: 80, retryAfterMs: 0 } },
        { verdict: { allowed: false, limit: 2, remaining: 0 } },
      ],
    });
    const turned = [
      { policy: narrow, key: "ann", cost: 1 },
      { policy: wide, key: "ann", cost: 10 },
    ];
    expect(await checkByName(fixture.request(), turned)).toMatchObject({ allowed: false });
    expect(await calls.check(wide, "ann", 80)).toMatchObject({ allowed: true, remaining: 0 });
  });
});

describe("a policy that changes", () => {
  itOnBothStores("preserves usage, even with another window", async ({ expect }) => {
    const level = frozenLevel();
    await level.check(rate(1, 100, 1_000), 60);
    expect(await level.check(rate(2, 100, HOUR_MS), 40)).toMatchObject({
      allowed: true,
      remaining: 0,
    });
    expect(await level.check(rate(3, 200, HOUR_MS))).toMatchObject({
      allowed: true,
      remaining: 99,
    });
    expect(await level.check(rate(4, 10, HOUR_MS))).toMatchObject({ allowed: false, remaining: 0 });
  });

  itOnBothStores(
    "applies to older isolates as soon as one check has used it",
    async ({ expect }) => {
      for (const limit of [5, 1]) {
        const level = frozenLevel();
        await level.check(rate(1, 10, HOUR_MS), 3);
        await level.check(rate(2, limit, HOUR_MS));
        const late = await level.check(rate(1, 10, HOUR_MS), 4);
        expect(late).toMatchObject({ allowed: false, limit, wasStale: true });
      }
    },
  );

  itOnBothStores(
    "never lets more pass than the larger burst and the faster rate allow, in any order of checks",
    async ({ expect }) => {
      for (let seed = 0; seed < 15; seed += 1) {
        const random = seededRandom(seed);
        const upTo = (n: number) => Math.floor(random() * n);
        const policies = [1, 2, 3].map((revision) =>
          rate(revision, 1 + upTo(20), [100, 1_000, 3_000][upTo(3)] ?? 1, 1 + upTo(20)),
        );
        const level = frozenLevel();
        const passed: { atMs: number; cost: number }[] = [];
        let atMs = 0;
        for (let n = 0; n < 60; n += 1) {
          atMs += upTo(60);
          const newest = Math.floor((n / 60) * 3);
          const used = policies[Math.max(0, newest - upTo(2))] ?? rate(1, 1, 1);
          const cost = 1 + upTo(Math.min(3, used.burst));
          const { allowed } = await level.at(atMs).check(used, cost);
          if (allowed) passed.push({ atMs, cost });
        }
        const burst = Math.max(...policies.map((policy) => policy.burst));
        const perMs = Math.max(...policies.map(({ limit, windowMs }) => limit / windowMs));
        for (const [i, first] of passed.entries()) {
          let sum = 0;
          for (const { atMs: at, cost } of passed.slice(i)) {
            sum += cost;
            expect(sum, `seed ${seed}`).toBeLessThanOrEqual(
              burst + (at - first.atMs) * perMs + 1e-6,
            );
          }
        }
      }
    },
  );
});

describe("what is left in the store", () => {
  it("expires when it has drained, but not before every isolate has seen the newest policy", async ({
    expect,
  }) => {
    const startMs = Date.now();
    const elapsedMs = () => Date.now() + 1 - startMs;
    const slow = await calls.newPolicy({ limit: 10, windowMs: HOUR_MS });
    await calls.check(slow);
    await calls.check(slow);
    const slowMs = await direct.pttl(fixture.keys.level(slow, "ann"));
    expect(slowMs).toBeGreaterThanOrEqual((2 * HOUR_MS) / 10 - elapsedMs());
    expect(slowMs).toBeLessThanOrEqual((2 * HOUR_MS) / 10);
    const fast = await calls.newPolicy({ limit: 10, windowMs: 10 });
    await calls.check(fast);
    const fastMs = await direct.pttl(fixture.keys.level(fast, "ann"));
    expect(fastMs).toBeGreaterThanOrEqual(6_000 - elapsedMs());
    expect(fastMs).toBeLessThanOrEqual(6_000);
  });
});
