import { Ratelimit } from "@upstash/ratelimit";
import { Redis as Upstash } from "@upstash/redis";
import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { deletePolicy, putPolicy, readPolicy } from "../policies.ts";
import { readUsage } from "../usage.ts";
import { createCalls } from "./calls.ts";
import { createFixture, definitionOf, type Fixture, MONTH_MS } from "./fixture.ts";
import { itOnBothStores } from "./stores/both-stores.ts";

const HOUR_MS = 3_600_000;
const ALGORITHMS = ["fixed-window", "sliding-window", "token-bucket"] as const;

/** A limit of ten in the longest window, enforced by `@upstash/ratelimit` itself. */
const SDK = {
  "fixed-window": Ratelimit.fixedWindow(10, `${MONTH_MS} ms`),
  "sliding-window": Ratelimit.slidingWindow(10, `${MONTH_MS} ms`),
  "token-bucket": Ratelimit.tokenBucket(10, `${MONTH_MS} ms`, 10),
};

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

async function peek(policy: string, key: string) {
  const found = await readPolicy(fixture.request(), policy);
  if (found === null) throw new Error("no policy");
  return await readUsage(fixture.request(), found, key);
}

describe("the SDK's algorithms", () => {
  for (const algorithm of ALGORITHMS) {
    itOnBothStores(
      `count (${algorithm}), report what is left, and can be read without counting`,
      async ({ expect }) => {
        const policy = await calls.newPolicy({ algorithm, limit: 3, windowMs: HOUR_MS });
        expect(await peek(policy, "ann")).toMatchObject({ allowed: true, remaining: 3 });
        expect(await calls.check(policy)).toMatchObject({ allowed: true, limit: 3, remaining: 2 });
        expect(await calls.check(policy, "ann", 2)).toMatchObject({ allowed: true, remaining: 0 });
        const rejected = await calls.check(policy);
        expect(rejected).toMatchObject({ allowed: false, remaining: 0 });
        expect(rejected.retryAfterMs).toBeGreaterThan(0);
        expect(rejected.retryAfterMs).toBeLessThanOrEqual(HOUR_MS);
        expect(await peek(policy, "ann")).toMatchObject({ allowed: false, remaining: 0 });
        expect(await calls.check(policy, "bob")).toMatchObject({ allowed: true, remaining: 2 });
      },
    );

    itOnBothStores(
      `keep callers apart, whatever characters their keys have (${algorithm})`,
      async ({ expect }) => {
        const policy = await calls.newPolicy({ algorithm, limit: 1, windowMs: HOUR_MS });
        for (const key of ["a", "a:1", "a%3A1", "*", "ä ☃", "a*"]) {
          expect(await calls.check(policy, key), key).toMatchObject({ allowed: true });
        }
      },
    );

    itOnBothStores(
      `consume nothing for a rejected check, so that a raised limit helps at once (${algorithm})`,
      async ({ expect }) => {
        const definition = { algorithm, limit: 10, windowMs: MONTH_MS, burst: 10 } as const;
        const policy = await calls.newPolicy(definition);
        await calls.check(policy, "ann", 7);
        for (let n = 0; n < 5; n += 1) {
          const rejected = await calls.check(policy, "ann", 4);
          expect(rejected).toMatchObject({ allowed: false, remaining: 3 });
        }
        expect(await peek(policy, "ann")).toMatchObject({ allowed: true, remaining: 3 });
        expect(await calls.check(policy, "ann", 3)).toMatchObject({ allowed: true, remaining: 0 });
        expect(await calls.concurrentPasses(policy, 20)).toBe(0);
        // A bucket's burst is fixed, and its limit is the refill amount.
        if (algorithm === "token-bucket") return;
        await calls.change(policy, { ...definition, limit: 12, burst: 12 });
        expect(await calls.concurrentPasses(policy, 5)).toBe(2);
      },
    );

    it(`share their counters with @upstash/ratelimit (${algorithm})`, async ({ expect }) => {
      const { url, token } = redis;
      const policy = await calls.newPolicy({ algorithm, limit: 10, windowMs: MONTH_MS });
      const sdk = new Ratelimit({
        redis: new Upstash({ url, token, enableTelemetry: false }),
        prefix: fixture.keys.counters(policy),
        limiter: SDK[algorithm],
        ephemeralCache: false,
      });
      const id = fixture.keys.counterId(algorithm === "token-bucket" ? "10 ann" : "ann");
      for (const left of [9, 6, 3]) {
        expect(await calls.check(policy)).toMatchObject({ allowed: true, remaining: left });
        const { success, remaining } = await sdk.limit(id, { rate: 2 });
        expect([success, remaining]).toEqual([true, left - 2]);
      }
      expect(await calls.check(policy, "ann", 2)).toMatchObject({ allowed: false, remaining: 1 });
      expect((await sdk.getRemaining(id)).remaining).toBe(1);
    });

    it(`leave nothing without a TTL (${algorithm})`, async ({ expect }) => {
      const policy = await calls.newPolicy({ algorithm, limit: 3, windowMs: HOUR_MS });
      await calls.concurrentPasses(policy, 5);
      await calls.check(policy, "bob", 3);
      const keys = await direct.keys(`${fixture.keys.counters(policy)}*`);
      expect(keys.length).toBeGreaterThanOrEqual(2);
      for (const key of keys) expect(await direct.pttl(key), key).toBeGreaterThan(0);
    });
  }

  itOnBothStores(
    "let exactly 100 of 200 concurrent checks pass by a fixed window, five times in a row",
    async ({ expect }) => {
      const passed: number[] = [];
      for (let round = 0; round < 5; round += 1) {
        const policy = await calls.newPolicy({
          algorithm: "fixed-window",
          limit: 100,
          // Windows follow the real clock, so a one-hour window would end during some runs.
          windowMs: MONTH_MS,
        });
        passed.push(await calls.concurrentPasses(policy, 200));
      }
      expect(passed).toEqual(Array.from({ length: 5 }, () => 100));
    },
  );

  itOnBothStores(
    "start a new token bucket when its policy is created again with a smaller burst",
    async ({ expect }) => {
      const bucket = { algorithm: "token-bucket", limit: 1, windowMs: HOUR_MS, burst: 50 } as const;
      const policy = await calls.newPolicy(bucket);
      expect(await calls.concurrentPasses(policy, 10)).toBe(10);
      await deletePolicy(fixture.request(), policy);
      await putPolicy(fixture.request(), policy, definitionOf({ ...bucket, burst: 2 }));
      expect(await calls.concurrentPasses(policy, 10)).toBe(2);
    },
  );

  itOnBothStores(
    "report a token bucket with what was refilled since the last check",
    async ({ expect }) => {
      const policy = await calls.newPolicy({
        algorithm: "token-bucket",
        limit: 2,
        windowMs: HOUR_MS,
        burst: 5,
      });
      vi.useFakeTimers({ toFake: ["Date"] });
      const startMs = Date.now();
      const at = (ms: number) => vi.setSystemTime(startMs + ms);
      await calls.check(policy, "ann", 5);
      expect(await peek(policy, "ann")).toMatchObject({ allowed: false, retryAfterMs: HOUR_MS });
      at(HOUR_MS + 600_000);
      expect(await peek(policy, "ann")).toMatchObject({
        allowed: true,
        remaining: 2,
        resetMs: HOUR_MS - 600_000,
        retryAfterMs: 0,
      });
      at(9 * HOUR_MS);
      expect(await peek(policy, "ann")).toMatchObject({ remaining: 5 });
      expect(await calls.check(policy, "ann", 5)).toMatchObject({ allowed: true, remaining: 0 });
    },
  );

  itOnBothStores("report a retry time at which the check is allowed", async ({ expect }) => {
    vi.useFakeTimers({ toFake: ["Date"] });
    const startMs = Math.ceil(Date.now() / HOUR_MS) * HOUR_MS;
    for (const algorithm of ALGORITHMS) {
      const burst = algorithm === "token-bucket" ? 9 : 4;
      const policy = await calls.newPolicy({ algorithm, limit: 4, windowMs: HOUR_MS, burst });
      vi.setSystemTime(startMs + 1_000);
      await calls.check(policy, "ann", burst);
      const small = await calls.check(policy, "ann", 1);
      const { allowed, retryAfterMs } = await calls.check(policy, "ann", burst);
      expect([allowed, small.allowed], algorithm).toEqual([false, false]);
      const isFixed = algorithm === "fixed-window";
      expect(retryAfterMs > small.retryAfterMs, algorithm).toBe(!isFixed);
      vi.setSystemTime(startMs + 1_000 + retryAfterMs - 1);
      expect(await calls.check(policy, "ann", burst), algorithm).toMatchObject({ allowed: false });
      vi.setSystemTime(startMs + 1_000 + retryAfterMs);
      expect(await calls.check(policy, "ann", burst), algorithm).toMatchObject({ allowed: true });
    }
  });

  itOnBothStores("accept a burst above the limit with a token bucket", async ({ expect }) => {
    const policy = await calls.newPolicy({
      algorithm: "token-bucket",
      limit: 1,
      windowMs: HOUR_MS,
      burst: 5,
    });
    expect(await calls.concurrentPasses(policy, 10)).toBe(5);
  });
});
