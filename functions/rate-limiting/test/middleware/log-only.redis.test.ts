import { type Env, Hono } from "hono";
import { beforeEach, describe, it, type Mock } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { type RateLimitOptions, rateLimit } from "../../middleware.ts";
import { createFixture, type Fixture, MONTH_MS } from "../fixture.ts";
import { itOnBothStores } from "../stores/both-stores.ts";

type Options = Partial<RateLimitOptions<Env>>;

const { redis } = useTestStores("redis");
let fixture: Fixture;
let warn: Mock;
let name: string;
beforeEach(() => {
  fixture = createFixture(redis);
  warn = spyOnLog("warn");
  name = crypto.randomUUID();
});

const policy = (limit: number, own = name) =>
  ({ name: own, algorithm: "gcra", limit, windowMs: MONTH_MS }) as const;

/** Sends requests through these limiters, and returns each status with the names of the limiters' headers. */
async function send(count: number, limiters: readonly Options[], env = {}) {
  const app = new Hono();
  const defaults = { access: () => fixture.request(), user: () => "ann", policies: [policy(1)] };
  for (const options of limiters) app.use(rateLimit({ ...defaults, timeoutMs: 9_000, ...options }));
  app.get("/", (c) => c.text("served"));
  const results = [];
  for (let n = 0; n < count; n += 1) {
    const { status, headers } = await app.request("/", {}, env);
    results.push(
      [status, ...[...headers.keys()].filter((key) => /limit|retry/.test(key))].join(" "),
    );
  }
  return results;
}

describe("a limiter with logOnly", () => {
  itOnBothStores("counts, logs a caller once, and can then be enforced", async ({ expect }) => {
    const policies = [policy(9, "generous"), policy(1)];
    expect(await send(1, [{ policies, logOnly: true }])).toEqual(["200"]);
    expect(warn).not.toHaveBeenCalled();
    expect(await send(2, [{ policies, logOnly: true }])).toEqual(["200", "200"]);
    expect(warn.mock.calls).toEqual([[`rateLimit: "${name}" would have rejected "user:ann"`]]);
    expect(await send(1, [{ policies, logOnly: false }])).toEqual([expect.stringMatching(/^429/)]);
  });

  it.for<[string, Options, string]>([
    ["a cost above the limit", { cost: () => 2 }, '"user:ann"'],
    ["an API key", { cost: () => 2, apiKey: () => "sk-secret-1234" }, '"key:…1234"'],
    [
      "a hostile ID",
      { cost: () => 2, user: () => `\n${"a".repeat(999)}` },
      `"user:\\n${"a".repeat(94)}"`,
    ],
  ])("logs %s safely", async ([, options, caller], { expect }) => {
    expect(await send(1, [{ ...options, logOnly: true }])).toEqual(["200"]);
    expect(warn.mock.calls).toEqual([[`rateLimit: "${name}" would have rejected ${caller}`]]);
  });

  it.for<[string, Options, object]>([
    ["a limit of 0", { policies: [policy(0, "none")] }, {}],
    ["an unknown tenant", { tenant: () => undefined }, { MULTI_TENANT: "true" }],
    ["no store", {}, {}],
    [
      "an outage",
      {},
      { UPSTASH_REDIS_REST_URL: "http://127.0.0.1:1", UPSTASH_REDIS_REST_TOKEN: "a" },
    ],
    ["a wrong token", {}, { UPSTASH_REDIS_REST_TOKEN: "wrong" }],
  ])("rejects nobody for %s", async ([label, options, env], { expect }) => {
    spyOnLog("error");
    const url = label === "a wrong token" && { UPSTASH_REDIS_REST_URL: redis.url };
    const limiter = { ...options, access: undefined, logOnly: true };
    expect(await send(1, [limiter], { ...env, ...url })).toEqual(["200"]);
  });

  it("leaves an enforced limit behind it in force", async ({ expect }) => {
    for (const enforced of [policy(2, "enforced"), policy(2)]) {
      const results = await send(3, [{ logOnly: true }, { policies: () => [enforced] }]);
      expect(results.map((text) => text.slice(0, 3))).toEqual(["200", "200", "429"]);
    }
  });

  it("must be a boolean, and belongs to the middleware", ({ expect }) => {
    expect(() => rateLimit({ policies: [], logOnly: "false" as never })).toThrow("true or false");
    const trial = { ...policy(1), logOnly: true };
    expect(() => rateLimit({ policies: [trial] })).toThrow("Give it its own middleware");
  });
});
