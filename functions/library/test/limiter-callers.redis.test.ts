/** The rules for callers and options that `rateLimit` and `upstashRateLimit` share. */
import { type Context, Hono, type MiddlewareHandler } from "hono";
import { mount } from "hono/mount";
import { describe, expect, it } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { withLongDeadline } from "../../http/test/long-deadline.ts";
import { leaderboard } from "../../leaderboard/index.ts";
import { monitoring } from "../../monitoring/index.ts";
import { CHECK_TIMEOUT_MS_MAX as timeoutMs } from "../../rate-limiting/check.ts";
import { rateLimit, rateLimiting } from "../../rate-limiting/index.ts";
import { MONTH_MS } from "../../rate-limiting/test/fixture.ts";
import { Ratelimit, upstashRateLimit } from "../../rate-limiting/upstash/index.ts";
import { sdkRedis } from "../../rate-limiting/upstash/sdk.ts";
import { session } from "../../session-store/index.ts";
import { patternsOf } from "../patterns-of.ts";

const { redis } = useTestStores("redis");
const ORIGIN = "https://app.test";
const POLICY = { name: "once", algorithm: "gcra", limit: 1, windowMs: MONTH_MS } as const;
const patterns = patternsOf(rateLimiting, leaderboard);
const fromHeader = (c: Context) => c.req.header("Caller");

/** Each allows one request. */
const LIMITERS = {
  rateLimit: (options: object) => rateLimit({ policies: () => [POLICY], timeoutMs, ...options }),
  upstashRateLimit: (options: object) =>
    upstashRateLimit({
      limiter: Ratelimit.fixedWindow(1, "36500 d"),
      prefix: crypto.randomUUID(),
      timeout: 0,
      ...options,
    }),
};

const newEnv = () => ({
  INSTANCE: `test-${crypto.randomUUID()}`,
  UPSTASH_REDIS_REST_URL: redis.url,
  UPSTASH_REDIS_REST_TOKEN: redis.token,
  SESSION_SECRETS: JSON.stringify({ one: "s".repeat(32) }),
});

/** An app whose tenant is in the header `Tenant`. */
function appBehindCheck(...middleware: MiddlewareHandler[]) {
  const env = { ...newEnv(), MULTI_TENANT: "true" };
  const tenant = (c: Context) => c.req.header("Tenant");
  const app = new Hono()
    .use(session({ tenant, optional: true, deadlineMs: 10_000 }), ...middleware)
    .get("/", (c) => c.text("served"))
    .onError((error, c) => c.text(error.message, 500));
  const get = async (tenant: string, headers = {}, path = "/") =>
    await app.request(
      ORIGIN + path,
      { headers: withLongDeadline({ ...headers, Tenant: tenant }) },
      env,
    );
  return {
    app,
    get,
    kv: (name: string) => patterns(env, { tenant: name, deadlineMs: 30_000 }),
    async statuses(tenants: readonly string[], headers: Record<string, string>) {
      const found = [];
      for (const name of tenants) found.push((await get(name, headers)).status);
      return found;
    },
  };
}

it("upstashRateLimit keeps its counters when it gets the tenant main", async () => {
  const [env, options] = [newEnv(), { prefix: crypto.randomUUID(), user: () => "ann" }];
  const status = async (more: object, variables: object) => {
    const app = new Hono().use(LIMITERS.upstashRateLimit({ ...options, ...more }));
    return (await app.get("/", (c) => c.text("served")).request(ORIGIN, {}, variables)).status;
  };
  expect(await status({}, env)).toBe(200);
  expect(await status({ tenant: () => "main" }, { ...env, MULTI_TENANT: "true" })).toBe(429);
});

it("upstashRateLimit does not take a user of main for another tenant's", async () => {
  const tenant = (c: Context) => c.req.header("Tenant");
  const { statuses } = appBehindCheck(LIMITERS.upstashRateLimit({ user: fromHeader, tenant }));
  expect(await statuses(["main"], { Caller: "north/1" })).toEqual([200]);
  expect(await statuses(["north"], { Caller: "1" })).toEqual([200]);
});

describe.for(Object.entries(LIMITERS))("%s", ([, limiter]) => {
  it.for(["user", "apiKey"])("counts each %s in the tenant of the check", async (option) => {
    const { statuses } = appBehindCheck(limiter({ [option]: fromHeader }));
    const tenants = ["north", "north", "south", "main", ""];
    expect(await statuses(tenants, { Caller: "1" })).toEqual([200, 429, 200, 200, 400]);
  });

  it("counts in the tenant that it names", async () => {
    const tenant = (c: Context) => c.req.header("Tenant")?.slice(0, 1);
    const { statuses } = appBehindCheck(limiter({ user: fromHeader, tenant }));
    const tenants = ["north", "next", "south", ""];
    expect(await statuses(tenants, { Caller: "1" })).toEqual([200, 429, 200, 400]);
  });

  it("throws for the option tenant without MULTI_TENANT", async () => {
    spyOnLog("error");
    const app = new Hono().use(limiter({ tenant: () => "main" }));
    const response = await app.request(ORIGIN, {}, {});
    expect(await response.text()).toContain("needs the variable MULTI_TENANT");
  });

  it("counts an address once for all tenants", async () => {
    const { statuses } = appBehindCheck(limiter({ user: fromHeader }));
    const address = { "CF-Connecting-IP": "192.0.2.1" };
    expect(await statuses(["north", "south", ""], address)).toEqual([200, 429, 429]);
  });

  it.for(["user", "apiKey", "address"])("fails if %s returns no real ID", async (option) => {
    for (const id of [false, true, Number.NaN, Number.POSITIVE_INFINITY, {}, ["1"]]) {
      const response = await appBehindCheck(limiter({ [option]: () => id })).get("north");
      expect(await response.text()).toContain(`\`${option}\` must return a string`);
    }
  });

  it("fails if cost returns undefined", async () => {
    const { get } = appBehindCheck(limiter({ user: () => "1", cost: () => undefined }));
    expect(await (await get("north")).text()).toContain("`cost` must be a number");
  });

  it.for(["user", "apiKey", "address", "cost", "tenant"])("rejects %s: undefined", (option) => {
    expect(() => limiter({ [option]: undefined })).toThrow(option);
  });

  it("rejects an unknown option", () => {
    expect(() => limiter({ userId: fromHeader })).toThrow("has no option userId");
  });
});

it("lets a limiter name another tenant than the check", async () => {
  const { get, kv } = appBehindCheck(
    LIMITERS.rateLimit({ user: fromHeader, tenant: () => "main" }),
  );
  await get("north", { Caller: "1" });
  const remaining = async (name: string) => (await kv(name).limiter(POLICY).usage("1")).remaining;
  expect([await remaining("north"), await remaining("main")]).toEqual([1, 0]);
});

it("lets a mount's caller act in the tenant of the check, unless it names another", async () => {
  const { app, get, kv } = appBehindCheck();
  app.route("/own", leaderboard({ caller: () => ({ scopes: ["read"] }) }));
  app.route("/shared", leaderboard({ caller: () => ({ tenant: "main", scopes: ["read"] }) }));
  for (const name of ["north", "main"])
    await kv(name).leaderboard("wins", { mode: "best" }).submit(`${name}-player`, 1);
  const top = async (prefix: string, tenant: string) =>
    await (await get(tenant, {}, `/${prefix}/boards/wins/top`)).text();
  expect(await top("own", "north")).toContain("north-player");
  expect(await top("shared", "north")).toContain("main-player");
  expect(await top("own", "")).toContain('"code":"unauthorized"');
});

describe("in an inner app, which inherits no tenant", () => {
  const read = () => ({ scopes: ["read"] }) as const;
  async function getInner(inner: Hono, path: string, headers = {}) {
    const { app, get } = appBehindCheck();
    app.all("/inner/*", mount(inner.onError((error, c) => c.text(error.message, 500)).fetch));
    return await (await get("north", headers, `/inner${path}`)).text();
  }

  it("a mount's caller must name one, except for monitoring", async () => {
    const inner = new Hono()
      .route("/unnamed", leaderboard({ caller: read }))
      .route("/named", leaderboard({ caller: () => ({ ...read(), tenant: "north" }) }))
      .route("/", monitoring({ caller: read }));
    expect(await getInner(inner, "/unnamed/boards")).toContain("Return `tenant` from `caller`");
    expect(await getInner(inner, "/named/boards")).toContain('"boards":[]');
    expect(await getInner(inner, "/metrics")).toContain("missing_scope");
  });

  it.for(Object.entries(LIMITERS))(
    "a limit by user of %s must name one, unlike a limit by address",
    async ([, limiter]) => {
      const limited = (options: object) =>
        new Hono().get("/limited", limiter({ user: fromHeader, ...options }), (c) =>
          c.text("served"),
        );
      const user = { Caller: "1" };
      expect(await getInner(limited({}), "/limited", user)).toContain("Pass `tenant` to a limiter");
      expect(await getInner(limited({ tenant: () => "north" }), "/limited", user)).toBe("served");
      const address = { "CF-Connecting-IP": "192.0.2.1" };
      expect(await getInner(limited({}), "/limited", address)).toBe("served");
    },
  );
});

it("keeps the SDK's identifier behind a session() of a Worker without tenants", async () => {
  const identifiers: string[] = [];
  const real = new Ratelimit({
    redis: sdkRedis(redis, 30_000),
    limiter: Ratelimit.fixedWindow(1, "36500 d"),
    prefix: crypto.randomUUID(),
    timeout: 0,
  });
  const limit = (identifier: string) => {
    identifiers.push(identifier);
    return real.limit(identifier);
  };
  const app = new Hono().use(
    session({ optional: true }),
    upstashRateLimit({ ratelimit: { limit }, user: () => "ann" }),
  );
  await app.request(ORIGIN, {}, newEnv());
  expect(identifiers).toEqual(["ann"]);
});
