import { Hono } from "hono";
import { describe, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { patternsOf } from "../../library/patterns-of.ts";
import { createLimiter, rateLimit, rateLimiting } from "../index.ts";

const REDIS = { UPSTASH_REDIS_REST_URL: "http://127.0.0.1:1", UPSTASH_REDIS_REST_TOKEN: "token" };
const OBJECTS = { LIMIT_COUNTER: { getByName: () => ({}) } };

describe("a Worker's store for rate limits", () => {
  it.for([
    ["it names Redis", "redis", { ...REDIS, ...OBJECTS, RATE_LIMIT_STORE: "redis" }],
    [
      "it names the objects",
      "durable-object",
      { ...REDIS, ...OBJECTS, RATE_LIMIT_STORE: "durable-objects" },
    ],
    ["it has only Redis", "redis", REDIS],
    ["it has only LimitCounter", "durable-object", OBJECTS],
  ] as const)("when %s, is %s", ([, dependency, env], { expect }) => {
    expect(createLimiter({ env }).access().store.dependency).toBe(dependency);
  });

  it("must be named once it has both, even by a policy that fails open", async ({ expect }) => {
    spyOnLog("error");
    const env = { ...REDIS, ...OBJECTS };
    const choices = /RATE_LIMIT_STORE to "redis" .* "durable-objects"/;
    const policy = {
      name: "api",
      algorithm: "quota",
      limit: 1,
      period: "day",
      onError: "open",
    } as const;
    expect(() => createLimiter({ env })).toThrow(choices);
    await expect(patternsOf(rateLimiting)(env).limiter(policy).check("ann")).rejects.toThrow(
      choices,
    );
    const app = new Hono().use(rateLimit({ policies: [policy], user: () => "ann" }));
    expect(await (await app.request("/", {}, env)).json()).toMatchObject({
      status: 503,
      detail: expect.stringMatching(choices),
    });
  });
});
