import { Hono } from "hono";
import { describe, it } from "vitest";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { patternsOf } from "../../../library/patterns-of.ts";
import { CHECK_TIMEOUT_MS_MAX } from "../../check.ts";
import { rateLimit, rateLimiting } from "../../index.ts";
import { MONTH_MS } from "../fixture.ts";
import { TestObjects } from "./both-stores.ts";

const { redis } = useTestStores("redis");
const patterns = patternsOf(rateLimiting);

const LISTED = {
  name: "found-listed",
  algorithm: "fixed-window",
  limit: 3,
  windowMs: MONTH_MS,
} as const;
const SECOND = { ...LISTED, name: "found-used", limit: 4 } as const;
const FREE = {
  name: "found-api",
  algorithm: "gcra",
  limit: 2,
  windowMs: MONTH_MS,
  burst: 1,
} as const;
const PAID = { ...FREE, limit: 50, burst: 50 } as const;
const QUOTA = {
  name: "found-plan",
  algorithm: "quota",
  limit: 7,
  period: "month",
  timeZone: "UTC",
} as const;
const RENEWING = { ...QUOTA, name: "found-renewing", resetDay: 15 } as const;
const SLIDING = {
  name: "found-search",
  algorithm: "sliding-window",
  limit: 9,
  windowMs: MONTH_MS,
} as const;

const app = new Hono()
  .get("/unused", rateLimit({ policies: [LISTED] }))
  .get("/renewing", rateLimit({ policies: [RENEWING] }))
  .get("/used", rateLimit({ policies: [SECOND], timeoutMs: CHECK_TIMEOUT_MS_MAX }), (c) =>
    c.text(""),
  );

describe.for(["redis", "durable-objects"])("the policies in an app's code, on %s", (store) => {
  it("are listed with their numbers, and only to their tenant", async ({ expect }) => {
    const env = {
      INSTANCE: `test-${crypto.randomUUID()}`,
      ...(store === "redis"
        ? { UPSTASH_REDIS_REST_URL: redis.url, UPSTASH_REDIS_REST_TOKEN: redis.token }
        : new TestObjects().bindings()),
    };
    await app.request("/used", {}, env);
    for (const [i, policy] of [FREE, PAID, QUOTA, SLIDING].entries()) {
      await patterns(env).limiter(policy).check(`user:${i}/é`);
    }
    const listedTo = async (tenant: string) => {
      const { data } = await patterns(env, { tenant }).request(
        "GET /rate-limiting/limiter/policies",
      );
      // The list also has the middleware that other test files have created in this process.
      return new Set(data?.policies.filter(({ policy }) => policy.name.startsWith("found-")));
    };
    expect(await listedTo("main")).toEqual(
      new Set([
        ...[LISTED, SECOND, RENEWING, FREE, PAID].map((policy) => ({ policy })),
        { policy: QUOTA, unknown: "timeZone" },
        { policy: { ...SLIDING, limit: 1 }, unknown: "limit" },
      ]),
    );
    expect(await listedTo("other")).toEqual(new Set());
  });
});
