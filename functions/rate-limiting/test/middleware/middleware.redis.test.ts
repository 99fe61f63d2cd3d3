import { type Context, Hono } from "hono";
import { beforeEach, describe, it } from "vitest";
import { stoppedTime } from "../../../../local/testing/faults/stopped-time.ts";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { sleep } from "../../../../shared/kernel/time.ts";
import { CHECK_TIMEOUT_MS_MAX, checkByName } from "../../check.ts";
import type { LimiterContext } from "../../context.ts";
import type { InlinePolicy } from "../../inline/inline-policies.ts";
import { createLimiter } from "../../limiter.ts";
import { type RateLimitOptions, rateLimit } from "../../middleware.ts";
import { putPolicy } from "../../policies.ts";
import { createFixture, definitionOf, type Fixture, MONTH_MS } from "../fixture.ts";
import { itOnBothStores } from "../stores/both-stores.ts";

const HOUR_MS = 3_600_000;

const { redis } = useTestStores("redis");
let fixture: Fixture;

beforeEach(() => {
  const time = stoppedTime();
  fixture = createFixture(redis, { ...time, storeClock: time.clock });
});

const policy = (definition: Partial<InlinePolicy> = {}): InlinePolicy => ({
  name: "api",
  algorithm: "gcra",
  limit: 2,
  windowMs: HOUR_MS,
  onError: "closed",
  ...definition,
});

const address = (c: Context) => c.req.header("CF-Connecting-IP");

type Options = Omit<RateLimitOptions<object>, "access" | "policies">;

/** An app with one route behind the limiter, and how often that route ran. */
function appOf(
  policies: RateLimitOptions<object>["policies"],
  options: Options = {},
  access = (): LimiterContext => fixture.request(),
) {
  let served = 0;
  const app = new Hono().use(rateLimit({ access, policies, ...options })).get("/", (c) => {
    served += 1;
    return c.text("served");
  });
  return {
    get served() {
      return served;
    },
    async get(headers: Record<string, string> = {}) {
      return await app.request("/", { headers });
    },
  };
}

describe("the middleware", () => {
  itOnBothStores(
    "allows requests, then responds with 429 without running the route",
    async ({ expect }) => {
      const app = appOf([policy()]);
      const first = await app.get();
      expect([first.status, await first.text()]).toEqual([200, "served"]);
      expect(first.headers.get("RateLimit")).toBe('"api";r=1;t=1800;a=1;w=1800');
      await app.get();
      const rejected = await app.get();
      expect(rejected.status).toBe(429);
      expect(rejected.headers.get("Content-Type")).toBe("application/problem+json");
      expect(rejected.headers.get("Retry-After")).toBe("1800");
      expect(await rejected.json()).toMatchObject({ code: "rate_limited", retryable: true });
      expect(app.served).toBe(2);
    },
  );

  it("immediately rejects a callback that is not a function", ({ expect }) => {
    for (const option of ["access", "apiKey", "user", "cost", "onLimited"]) {
      const options = { policies: [policy()], [option]: "ann" };
      expect(() => rateLimit(options)).toThrow(`\`${option}\` must be a function`);
    }
  });

  itOnBothStores(
    "lists a policy once, even if a limiter behind it has one of that name",
    async ({ expect }) => {
      const limit = (limit: number) =>
        rateLimit({ access: () => fixture.request(), policies: () => [policy({ limit })] });
      const app = new Hono().get("/", limit(5), limit(2), (c) => c.text("served"));
      const { headers } = await app.request("/");
      expect(headers.get("RateLimit-Policy")).toBe('"api";q=2;w=3600');
      expect(headers.get("RateLimit")).toBe('"api";r=1;t=1800;a=1;w=1800');
    },
  );

  itOnBothStores("charges the cost of a request to all policies or to none", async ({ expect }) => {
    const wide = policy({ name: "wide", limit: 100 });
    const app = appOf([wide, policy({ limit: 10 })], { cost: () => 6 });
    expect((await app.get()).status).toBe(200);
    const rejected = await app.get();
    expect(rejected.status).toBe(429);
    expect(rejected.headers.get("RateLimit")).toMatch(/^"wide";r=94;[^,]+, "api";r=4;[^,]+$/);
  });

  itOnBothStores("corrects the cost of a request when the route knows it", async ({ expect }) => {
    const slow = { windowMs: MONTH_MS };
    const policies = [
      policy({ ...slow, limit: 1_000 }),
      policy({ ...slow, name: "more", limit: 2_000 }),
    ];
    const tokens = rateLimit({
      access: () => fixture.request(),
      policies,
      cost: () => 600,
      address,
    });
    const settled: boolean[] = [];
    const app = new Hono().get("/:used", tokens, async (c) => {
      for (const units of c.req.param("used").split(",")) {
        settled.push(await tokens.settle(c, Number(units)));
      }
      return c.text("served");
    });
    const left = async (path: string) => {
      const { status, headers } = await app.request(path);
      const units = (headers.get("RateLimit") ?? "").matchAll(/r=(\d+)/g);
      return [status, ...[...units].map(([, text]) => Number(text))];
    };
    expect(await left("/100")).toEqual([200, 400, 1_400]);
    expect(await left("/700,200")).toEqual([200, 300, 1_300]);
    expect(await left("/1000")).toEqual([200, 100, 1_100]);
    expect(await left("/0")).toEqual([429, 0, 700]);
    expect(settled).toEqual([true, true, true, true]);
    const caller = { headers: { "CF-Connecting-IP": "192.0.2.1" } };
    expect((await app.request("/-1", caller)).status).toBe(500);
  });

  itOnBothStores("allows a request of cost 0, with every algorithm", async ({ expect }) => {
    for (const algorithm of ["gcra", "fixed-window", "sliding-window", "token-bucket"] as const) {
      const cost = (c: Context) => (c.req.header("X-Free") ? 0 : 1);
      const app = appOf([policy({ algorithm, name: algorithm, limit: 1, burst: 1 })], { cost });
      const status = async (headers = {}) => (await app.get(headers)).status;
      const free = { "X-Free": "1" };
      const seen = [await status(free), await status(), await status(), await status(free)];
      expect(seen, algorithm).toEqual([200, 200, 429, 200]);
    }
  });

  itOnBothStores(
    "counts a request once, even if the same limiter is registered for the app and the route",
    async ({ expect }) => {
      const limit = rateLimit({ access: () => fixture.request(), policies: [policy()] });
      const app = new Hono().use(limit).get("/", limit, (c) => c.text("served"));
      const seen = [await app.request("/"), await app.request("/"), await app.request("/")];
      expect(seen.map(({ status }) => status)).toEqual([200, 200, 429]);
    },
  );

  itOnBothStores("counts a quota together with a burst", async ({ expect }) => {
    const daily = { name: "day", algorithm: "quota", limit: 2, period: "day" } as const;
    const app = appOf([policy({ limit: 5 }), { ...daily, onError: "closed" }]);
    expect((await app.get()).headers.get("RateLimit")).toMatch(
      /^"api";r=4;[^,]+, "day";r=1;[^,]+$/,
    );
    await app.get();
    expect((await app.get()).status).toBe(429);
    const mars = { ...daily, timeZone: "Mars/Base", onError: "closed" } as const;
    expect(() => appOf([mars])).toThrow("must be an IANA time zone");
  });

  it("reports when it cannot settle the cost", async ({ expect }) => {
    const tokens = rateLimit({
      access: () => fixture.request(),
      policies: [policy({ onError: "open" })],
      address,
    });
    let isDown = false;
    const app = new Hono().get("/", tokens, async (c) => {
      if (isDown) redis.faults.add({ target: "main", kind: "refuse" });
      return c.json(await tokens.settle(c, 2));
    });
    expect(await (await app.request("/")).json()).toBe(true);
    const caller = { headers: { "CF-Connecting-IP": "192.0.2.1" } };
    isDown = true;
    expect(await (await app.request("/", caller)).json()).toBe(false);
    const unanswered = await app.request("/", caller);
    expect(unanswered.headers.get("Kv-Limiter")).toBe("fail-open");
    expect(await unanswered.json()).toBe(false);
  });

  itOnBothStores("sends the app's own response if there is one", async ({ expect }) => {
    const app = appOf([policy({ limit: 1 })], {
      onLimited: (c, retryAfterMs) => c.text(`wait ${retryAfterMs > 0}`, 429),
    });
    await app.get();
    const rejected = await app.get();
    expect(await rejected.text()).toBe("wait true");
    expect(rejected.headers.get("Retry-After")).toBe("3600");
  });

  it("adds its headers even to an immutable response, such as one from fetch()", async ({
    expect,
  }) => {
    const app = new Hono()
      .use(rateLimit({ access: () => fixture.request(), policies: [policy()] }))
      .get("/", () => Response.redirect("http://upstream/", 302));
    const reply = await app.request("/");
    expect([reply.status, reply.headers.get("Location")]).toEqual([302, "http://upstream/"]);
    expect(reply.headers.get("RateLimit")).toBe('"api";r=1;t=1800;a=1;w=1800');
  });

  itOnBothStores(
    "does not share counts with stored policies of the same name",
    async ({ expect }) => {
      const app = appOf([policy({ limit: 1 })], { user: () => "ann" });
      await putPolicy(fixture.request(), "other", definitionOf());
      await putPolicy(fixture.request(), "api", definitionOf({ limit: 1_000 }));
      const named = [{ policy: "api", key: "user:ann", cost: 1 }];
      expect(await checkByName(fixture.request(), named)).toMatchObject({ allowed: true });
      expect((await app.get()).headers.get("RateLimit")).toBe('"api";r=0;t=3600;a=0;w=3600');
      expect((await app.get()).status).toBe(429);
    },
  );

  it("follows onError while the store is unavailable", async ({ expect }) => {
    redis.faults.add({ target: "main", kind: "refuse" });
    const open = await appOf([policy({ onError: "open" })]).get();
    expect([open.status, open.headers.get("Kv-Limiter")]).toEqual([200, "fail-open"]);
    expect(open.headers.get("RateLimit")).toBeNull();
    const app = appOf([policy()]);
    const closed = await app.get();
    expect([closed.status, closed.headers.get("Retry-After"), app.served]).toEqual([503, "1", 0]);
    expect(await closed.json()).toMatchObject({ code: "limiter_unavailable" });
  });

  it("logs the cause of a 503, of failing open and of a failed settlement", async ({ expect }) => {
    const warn = spyOnLog("warn");
    const access = () => fixture.request();
    const limiter = rateLimit({ access, policies: [policy()] });
    const app = new Hono().get("/", limiter, async (c) => {
      redis.faults.add({ target: "main", kind: "garbage" });
      return c.json(await limiter.settle(c, 2));
    });
    await app.request("/");
    await appOf([policy({ onError: "open" })]).get();
    await appOf([policy()]).get();
    for (const effect of ["may still apply", "without a limit", "with 503"])
      expect(warn).toHaveBeenCalledWith(expect.stringContaining(`${effect} (redis: `));
  });

  it("needs only a database's URL and token in Node", async ({ expect }) => {
    const { url, token } = redis;
    const limiter = createLimiter({ url: `${url}/`, token });
    const app = appOf([policy({ name: crypto.randomUUID() })], {}, () =>
      limiter.access(CHECK_TIMEOUT_MS_MAX),
    );
    expect((await app.get()).status).toBe(200);
    expect(() => createLimiter({ url: undefined, token })).toThrow(
      "createLimiter: url is not set.",
    );
    expect(() => createLimiter({ url, token: "a b" })).toThrow("createLimiter: token is malformed");
  });

  it("recovers from a failure in Node, with a clock that has fractions of a millisecond", async ({
    expect,
  }) => {
    const limiter = createLimiter({
      url: redis.url,
      token: redis.token,
      space: { instance: crypto.randomUUID(), tenant: "app" },
      clock: () => performance.timeOrigin + performance.now(),
      random: Math.random,
      sleep,
      newId: () => crypto.randomUUID(),
    });
    const app = appOf([policy()], {}, () => limiter.access(CHECK_TIMEOUT_MS_MAX));
    redis.faults.add({ target: "main", kind: "refuse" });
    expect((await app.get()).status).toBe(503);
    redis.faults.clear();
    expect((await app.get()).status).toBe(200);
  });

  itOnBothStores(
    "rejects policies that cannot be combined, and a cost that can never pass",
    async ({ expect }) => {
      const fixed = policy({ name: "fixed", algorithm: "fixed-window" });
      expect(() => appOf(Array.from({ length: 9 }, () => policy()))).toThrow("at most 8 entries");
      expect(() => appOf([policy(), fixed])).toThrow("algorithm gcra");
      expect(() => appOf([policy(), policy({ limit: 9 })])).toThrow("its own `name`");
      for (const name of ["", 'a"b', "ä"]) {
        expect(() => appOf([policy({ name })]), name).toThrow("its own `name`");
      }
      expect((await appOf([fixed]).get()).status).toBe(200);
      const tooCostly = await appOf([policy()], { cost: () => 3 }).get();
      expect([tooCostly.status, tooCostly.headers.get("Retry-After")]).toEqual([422, null]);
      expect(await tooCostly.json()).toMatchObject({ code: "cost_too_high", retryable: false });
      for (const cost of [-1, Number.POSITIVE_INFINITY, Number.NaN, undefined as never]) {
        expect((await appOf([policy()], { cost: () => cost }).get()).status).toBe(500);
      }
      expect((await appOf([policy()]).get()).headers.get("RateLimit")).toBe(
        '"api";r=1;t=1800;a=1;w=1800',
      );
    },
  );
});
