import { type Context, Hono } from "hono";
import { cors } from "hono/cors";
import { describe, expect, it } from "vitest";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { patternsOf } from "../../../library/patterns-of.ts";
import { CHECK_TIMEOUT_MS_MAX as timeoutMs } from "../../check.ts";
import { createLimiter, rateLimit, rateLimiting } from "../../index.ts";
import { MONTH_MS } from "../fixture.ts";
import { TestObjects } from "../stores/both-stores.ts";

// Listing the policies scans the database, which must fit into one page.
const { redis } = useTestStores("redis");
const patterns = patternsOf(rateLimiting);
const GCRA = { name: "tenants-gcra", algorithm: "gcra", limit: 2, windowMs: MONTH_MS } as const;
const WINDOW = { ...GCRA, name: "tenants-window", algorithm: "fixed-window" } as const;
const QUOTA = {
  name: "tenants-quota",
  algorithm: "quota",
  limit: 2,
  period: "month",
  timeZone: "Asia/Tokyo",
} as const;
const tenant = async (c: Context) => c.req.query("tenant");

describe.for(["redis", "durable-objects"])("the option tenant, on %s", (store) => {
  const newEnv = () => ({
    INSTANCE: `test-${crypto.randomUUID()}`,
    MULTI_TENANT: "true",
    ...(store === "redis"
      ? { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token }
      : new TestObjects().bindings()),
  });

  function service(
    policy: typeof GCRA | typeof WINDOW | typeof QUOTA,
    options: object,
    env = newEnv(),
  ) {
    const limiter = rateLimit({ policies: [policy], user: () => "ann", timeoutMs, ...options });
    const app = new Hono()
      .use(cors(), limiter)
      .get("/", (c) => c.text("served"))
      .get("/refund", async (c) => c.json(await limiter.settle(c, 0)))
      .get("/reset", async (c) => c.json(await limiter.reset(c)));
    const kv = (tenant: string) => patterns(env, { tenant, deadlineMs: 30_000 });
    return {
      kv,
      get: async (path: string) => await app.request(path, {}, env),
      remaining: (...tenants: string[]) =>
        Promise.all(
          tenants.map(async (name) => (await kv(name).limiter(policy).usage("ann")).remaining),
        ),
    };
  }

  it.for([GCRA, WINDOW, QUOTA])("counts, settles and resets $algorithm there", async (policy) => {
    const { get, remaining, kv } = service(policy, { tenant });
    const statuses = [];
    for (const name of ["north", "north", "north", "south", "main"])
      statuses.push((await get(`/?tenant=${name}`)).status);
    expect(statuses).toEqual([200, 200, 429, 200, 200]);
    await get("/refund?tenant=south");
    expect(await remaining("north", "south", "main", "app")).toEqual([0, 1, 1, 2]);
    await get("/reset?tenant=south");
    await get("/?tenant=app");
    expect(await remaining("north", "south", "main", "app")).toEqual([0, 2, 1, 1]);
    const { data } = await kv("north").request("GET /rate-limiting/limiter/policies");
    expect(data?.policies).toMatchObject([{ policy }]);
  });

  it("continues the counts of main", async () => {
    const env = newEnv();
    await service(GCRA, {}, { ...env, MULTI_TENANT: "false" }).get("/");
    const { get, remaining } = service(GCRA, { tenant: () => "main" }, env);
    await get("/");
    expect(await remaining("main")).toEqual([0]);
  });

  it("rejects a request without a valid tenant, and counts nothing", async () => {
    for (const option of [tenant, () => "no name", () => "app!", () => null, () => ""]) {
      const { get, remaining } = service(GCRA, { tenant: option });
      const response = await get("/");
      expect(await response.json()).toMatchObject({ status: 400, code: "bad_name" });
      expect(response.headers.get("Access-Control-Allow-Origin")).toBe("*");
      expect(await remaining("main")).toEqual([2]);
    }
  });
});

it("rejects the option tenant beside a custom access", () => {
  const access = () => createLimiter({ env: {} }).access();
  expect(() => rateLimit({ policies: [GCRA], tenant, access })).toThrow("`access`");
});
