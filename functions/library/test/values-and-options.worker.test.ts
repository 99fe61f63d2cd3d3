import { env } from "cloudflare:workers";
import { Hono } from "hono";
import { beforeEach, describe, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { rateLimit } from "../../rate-limiting/index.ts";
import { type Kv, patterns, type Values } from "../index.ts";
import { all, newName, TRANSPORTS } from "./transports.ts";

const HOUR_MS = 3_600_000;

let warnings: string[];

beforeEach(() => {
  warnings = [];
  spyOnLog("warn").mockImplementation((line) => void warnings.push(line));
});

const logged = (text: string) => warnings.filter((line) => line.includes(text)).length;

const expiring = (kv: Kv): Values[] => [kv.store(newName()), kv.ring, kv.quorum, kv.shards];

describe.for(Object.entries(TRANSPORTS))("%s", ([, transport]) => {
  const kv = transport();

  it("`entry` has the TTL, and `update` keeps it unless told otherwise", async ({ expect }) => {
    for (const values of expiring(kv)) {
      const key = newName();
      const hoursLeft = async () =>
        Math.round(Number((await values.entry(key))?.expiresInMs) / HOUR_MS);
      await values.update(key, () => 1, { keepTtl: true, ttlMs: HOUR_MS });
      await values.update(key, () => 2);
      await values.update(key, () => 3, { keepTtl: true, ttlMs: 5 * HOUR_MS });
      expect(await hoursLeft()).toBe(1);
      await values.update(key, () => 3, { ttlMs: 5 * HOUR_MS });
      expect(await hoursLeft()).toBe(5);
      await values.update(key, () => 4, { keepTtl: false });
      expect(await values.entry(key)).toStrictEqual({ value: 4, version: expect.any(String) });
    }
  });

  it("a write that would soon forget the caller's own key rejects it", async ({ expect }) => {
    for (const values of [...expiring(kv), kv.items]) {
      const [key, options] = [newName(), { idempotencyKey: "payment-1" }];
      await values.set(key, 1);
      const ifUnchanged = await values.entry(key);
      for (const write of [
        () => values.set(key, 2, options),
        () => values.set(key, 2, { ...options, ifUnchanged }),
        () => values.update(key, () => 2, options as never),
        () => values.delete(key, options),
      ])
        await expect(write()).rejects.toThrow("pass your own key to a store's batch or increment");
      expect(await values.get(key)).toBe(1);
    }
  });

  it("errors use the caller's terms", async ({ expect }) => {
    const store = kv.store(newName());
    await store.set("a", 1, { idempotencyKey: "kv-minute-k" });
    const failures = await Promise.all(
      [
        store.set("a", 2, { ifAbsent: true }),
        store.set("a", 2, { idempotencyKey: "kv-minute-k" }),
        store.set("a", "x".repeat(300_000)),
      ].map((call) => call.catch(({ message }) => message)),
    );
    expect(failures).toEqual([
      "precondition_failed: The key already exists. Read it again, and retry if your change still applies.",
      expect.stringMatching(/^idempotency_mismatch: This idempotencyKey .* different arguments\./),
      "too_large: The data must be at most 262144 bytes.",
    ]);
  });

  it("`cached` inside its own loader skips the cache, unless it is recursive", async ({
    expect,
  }) => {
    const id = newName();
    const inside = (load: () => unknown) => async () => {
      await scheduler.wait(1);
      return await kv.cached(id, load, { signal: AbortSignal.timeout(20_000) });
    };
    const recursive = (): unknown => inside(recursive)();
    await expect(recursive()).rejects.toThrow("recursively");
    expect(await inside(inside(() => 7))()).toBe(7);
    expect([await kv.cached(id, () => 8), logged("inside its own loader")]).toEqual([7, 1]);
  });
});

describe("a plan with a limit of 0 or Infinity", () => {
  const planOf = (limit: number) =>
    ({ name: "exports", algorithm: "gcra", limit, windowMs: 60_000 }) as const;
  /** Any store call fails with this `env`. */
  const NO_STORE = { RATE_LIMIT_STORE: "redis" };

  it("needs no store in the library", async ({ expect }) => {
    const kv = patterns(NO_STORE);
    const stored = ({ name, ...definition }: ReturnType<typeof planOf>) =>
      kv.rateLimit(name, definition);
    for (const limiterOf of [kv.limiter, stored]) {
      const [none, any] = [limiterOf(planOf(0)), limiterOf(planOf(Number.POSITIVE_INFINITY))];
      expect(await none.check("ann")).toMatchObject({ allowed: false, retryAfterMs: 60_000 });
      expect(await none.reserve("ann", 1)).not.toHaveProperty("reservation");
      expect(await any.reserve("ann", 1e9)).toMatchObject({
        allowed: true,
        reservation: expect.any(String),
      });
      expect([(await any.settle("ann", 5)).settled, await all(none.limited())]).toEqual([0, []]);
      await expect(limiterOf(planOf(1)).check("ann")).rejects.toThrow("not_configured");
    }
  });

  it("resets what a key used under another plan", async ({ expect }) => {
    const [kv, key] = [patterns(env), newName()];
    await kv.limiter(planOf(5)).check(key, { cost: 5 });
    await kv.limiter(planOf(0)).reset(key);
    expect(await kv.limiter(planOf(5)).usage(key)).toMatchObject({ remaining: 5 });
  });

  it.for([
    { limits: [0], status: 429, retryAfter: "60" },
    { limits: [5, 0], status: 429, retryAfter: "60" },
    { limits: [Number.POSITIVE_INFINITY], status: 200, retryAfter: null },
    { limits: [], status: 200, retryAfter: null },
  ])(
    "needs no store in the middleware: $limits",
    async ({ limits, status, retryAfter }, { expect }) => {
      const list = limits.map((limit) => ({ ...planOf(limit), name: newName() }));
      for (const policies of [list, () => list]) {
        const limiter = rateLimit({ policies });
        const app = new Hono().get("/", limiter, async (c) => c.json(await limiter.settle(c, 3)));
        const response = await app.request("/", {}, NO_STORE);
        expect([response.status, response.headers.get("Retry-After")]).toEqual([
          status,
          retryAfter,
        ]);
      }
    },
  );
});
