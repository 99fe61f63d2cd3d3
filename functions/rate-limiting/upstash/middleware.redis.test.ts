import { IpDenyList } from "@upstash/ratelimit";
import { Redis } from "@upstash/redis";
import { Hono } from "hono";
import { describe, it, onTestFinished, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import type { AnyEnv } from "../../http/hono/callbacks.ts";
import { Ratelimit, type UpstashRateLimitOptions, upstashRateLimit } from "./index.ts";
import { BlockedCallers } from "./sdk.ts";

const { redis: database } = useTestStores("redis");

/** Its window ends in 2069. */
const limiter = Ratelimit.fixedWindow(3, "36500 d");
const newPrefix = () => `sdk-${crypto.randomUUID()}`;
const client = () => new Redis({ url: database.url, token: database.token });

function appOf(options: UpstashRateLimitOptions<AnyEnv>, token = database.token) {
  const env = { UPSTASH_REDIS_REST_URL: database.url, UPSTASH_REDIS_REST_TOKEN: token };
  const pending: Promise<unknown>[] = [];
  const context = {
    waitUntil: (work: Promise<unknown>) => void pending.push(work),
    passThroughOnException: () => {},
    props: {},
  };
  const middleware = upstashRateLimit({
    user: (c) => c.req.header("X-User"),
    address: (c) => c.req.header("CF-Connecting-IP"),
    ...(options.ratelimit === undefined ? { timeout: 30_000, ...options } : options),
  });
  const app = new Hono().use(middleware).get("/", middleware, (c) => c.text("served"));
  const get = async (headers: Record<string, string> = { "X-User": "ann" }) =>
    await app.request("/", { headers }, env, context);
  return { get, pending };
}

function warnings() {
  const warn = spyOnLog("warn");
  return warn.mock.calls;
}

describe("upstashRateLimit", () => {
  it("warns if two middlewares charge one request to the same counter", async ({ expect }) => {
    const [logged, prefix] = [warnings(), newPrefix()];
    const env = { UPSTASH_REDIS_REST_URL: database.url, UPSTASH_REDIS_REST_TOKEN: database.token };
    const limit = (options?: { prefix?: string; limiter?: typeof limiter }) =>
      upstashRateLimit({
        limiter,
        prefix,
        name: prefix,
        user: () => "ann",
        timeout: 0,
        ...options,
      });
    const app = new Hono()
      .get(
        "/apart",
        limit(),
        limit({ prefix: newPrefix() }),
        limit({ limiter: Ratelimit.fixedWindow(3, "100 d") }),
      )
      .get("/same", limit(), limit({ limiter: Ratelimit.fixedWindow(3, "36500 d") }))
      .get("*", (c) => c.text("served"));
    expect((await app.request("/apart", {}, env)).status).toBe(200);
    expect(logged).toEqual([]);
    expect((await app.request("/same", {}, env)).status).toBe(200);
    expect(logged).toEqual([[expect.stringContaining(`request against "${prefix}"`)]]);
  });

  it("charges a request once behind two routers with one limiter", async ({ expect }) => {
    const [logged, prefix] = [warnings(), newPrefix()];
    const env = { UPSTASH_REDIS_REST_URL: database.url, UPSTASH_REDIS_REST_TOKEN: database.token };
    const limit = () => upstashRateLimit({ limiter, prefix, user: () => "ann", timeout: 0 });
    const app = new Hono().get("/", limit(), limit(), (c) => c.text("served"));
    const send = async () => (await app.request("/", {}, env)).status;
    expect([await send(), await send(), await send(), await send()]).toEqual([200, 200, 200, 429]);
    expect(logged).toEqual([]);
  });

  it("continues a count that the plain SDK began, with the headers and the 429 of rateLimit", async ({
    expect,
  }) => {
    const prefix = newPrefix();
    await new Ratelimit({ redis: client(), limiter, prefix }).limit("ann", { rate: 2 });
    const { get } = appOf({ limiter, prefix, name: "api", windowMs: 60_000 });
    const allowed = await get();
    expect(await allowed.text()).toBe("served");
    expect(allowed.headers.get("RateLimit-Policy")).toBe('"api";q=3;w=60');
    expect(allowed.headers.get("RateLimit")).toMatch(/^"api";r=0;t=(\d+);a=0;w=\1$/);
    const rejected = await get();
    expect(rejected.status).toBe(429);
    expect(await rejected.json()).toMatchObject({ code: "rate_limited" });
    const endsInS = 36_500 * 86_400 - Date.now() / 1_000;
    expect(Number(rejected.headers.get("Retry-After"))).toBeCloseTo(endsInS, -2);
    expect(await countRoundTrips(database, get)).toBe(0);
    expect((await get({ "X-User": "bob" })).status).toBe(200);
  });

  it("creates your own instance once, charges `cost`, and counts an IPv6 network as one caller", async ({
    expect,
  }) => {
    const prefix = newPrefix();
    const ratelimit = vi.fn(() => new Ratelimit({ redis: client(), limiter, prefix }));
    const { get } = appOf({ ratelimit, cost: () => 1.5 });
    const first = await get({ "CF-Connecting-IP": "2001:db8:1:2::1" });
    expect([first.status, first.headers.get("RateLimit-Policy")]).toEqual([200, '"upstash";q=3']);
    expect((await get({ "CF-Connecting-IP": "2001:db8:1:2::2" })).status).toBe(429);
    expect(ratelimit).toHaveBeenCalledOnce();
  });

  it("limits a caller whose name the SDK reserves", async ({ expect }) => {
    const bucket = Ratelimit.tokenBucket(1, "36500 d", 1);
    const { get } = appOf({ limiter: bucket, prefix: newPrefix(), onError: "open" });
    const status = async () => (await get({ "X-User": "events:1" })).status;
    expect([await status(), await status()]).toEqual([200, 429]);
  });

  it("hands the analytics to waitUntil", async ({ expect }) => {
    const prefix = newPrefix();
    const { get, pending } = appOf({ limiter, prefix, analytics: true });
    await get();
    expect(pending).toHaveLength(1);
    await Promise.all(pending);
    expect(await client().keys(`${prefix}:events:*`)).toHaveLength(1);
  });

  it("responds with 403 to a user, address or user agent on the deny list", async ({ expect }) => {
    const prefix = newPrefix();
    // Otherwise the SDK downloads a list of addresses.
    await IpDenyList.disableIpDenyList(client(), prefix);
    await client().sadd(`${prefix}:denyList:all`, "mallory", "2001:db8::66", "bad-bot");
    const { get } = appOf({ limiter, prefix, enableProtection: true });
    expect((await get()).status).toBe(200);
    for (const headers of [
      { "X-User": "mallory" },
      { "X-User": "bob", "CF-Connecting-IP": "2001:db8::66" },
      { "X-User": "eve", "User-Agent": "bad-bot" },
    ]) {
      const denied = await get(headers);
      expect([denied.status, denied.headers.get("Retry-After")]).toEqual([403, null]);
      expect(await denied.json()).toMatchObject({ code: "caller_denied" });
    }
    // The SDK caches denied values for all of its instances together.
    const unprotected = appOf({ limiter, prefix: newPrefix() });
    expect((await unprotected.get({ "X-User": "eve", "User-Agent": "bad-bot" })).status).toBe(200);
  });

  it("never reports a negative remainder, and logs failing background work once", async ({
    expect,
  }) => {
    const logged = warnings();
    const redis = client();
    const cached = Ratelimit.cachedFixedWindow(3, "36500 d");
    const { get, pending } = appOf({
      ratelimit: new Ratelimit({ redis, limiter: cached, prefix: newPrefix() }),
    });
    await get();
    redis.use(() => Promise.reject(new Error("down")));
    expect([(await get()).status, (await get()).status]).toEqual([200, 200]);
    expect((await get()).headers.get("RateLimit")).toMatch(/^"upstash";r=0;t=\d+;a=0;/);
    await Promise.all(pending);
    expect(logged).toEqual([[expect.stringContaining("background work of the SDK failed")]]);
  });

  it("does not hide the SDK's timeout", async ({ expect }) => {
    const logged = warnings();
    const redis = client();
    redis.use(() => new Promise<never>(() => {}));
    const ratelimit = new Ratelimit({ redis, limiter, timeout: 1 });
    const open = await appOf({ ratelimit }).get();
    expect([open.status, open.headers.get("Kv-Limiter"), open.headers.get("RateLimit")]).toEqual([
      200,
      "fail-open",
      null,
    ]);
    expect(logged).toEqual([
      [
        'upstashRateLimit "upstash" failed (redis: timeout), so requests are allowed without a limit.',
      ],
    ]);
    const closed = await appOf({ ratelimit, onError: "closed" }).get();
    expect(await closed.json()).toMatchObject({ status: 503, code: "limiter_unavailable" });
  });

  it("logs a failing database once, without the caller's id", async ({ expect }) => {
    const logged = warnings();
    const fetch = vi.spyOn(globalThis, "fetch").mockRejectedValue(new TypeError("lost"));
    onTestFinished(() => fetch.mockRestore());
    const { get } = appOf({ limiter, onError: "open" });
    for (const response of [await get(), await get()]) {
      expect(response.headers.get("Kv-Limiter")).toBe("fail-open");
    }
    expect(logged).toEqual([
      [
        'upstashRateLimit "upstash" failed (redis: unreachable), so requests are allowed without a limit.',
      ],
    ]);
  });

  it("logs an unrecognized error of the database, without the caller's id", async ({ expect }) => {
    const logged = warnings();
    database.faults.add({ target: "main", kind: "error", status: 403, message: "ERR banned: ann" });
    expect((await appOf({ limiter }).get()).status).toBe(503);
    expect(logged[0]).toEqual([expect.stringMatching(/returned an error: ERR banned: \*\*\*$/)]);
  });

  it("does not fail open on a wrong token", async ({ expect }) => {
    const logged = warnings();
    expect((await appOf({ limiter, onError: "open" }, "wrong-token").get()).status).toBe(503);
    expect(logged).toEqual([
      [
        'upstashRateLimit "upstash" failed (redis: refused WRONGPASS), so requests are rejected with 503.',
      ],
    ]);
  });

  it("never retries a check, which could count twice", async ({ expect }) => {
    warnings();
    const fetch = vi.spyOn(globalThis, "fetch").mockRejectedValueOnce(new TypeError("lost"));
    onTestFinished(() => fetch.mockRestore());
    expect((await appOf({ limiter, prefix: newPrefix() }).get()).status).toBe(503);
  });

  it("forgets the oldest of more than 10,000 blocked callers", ({ expect }) => {
    const blocked = new BlockedCallers();
    for (let caller = 0; caller <= 10_000; caller += 1) blocked.set(String(caller), 1);
    expect([blocked.size, blocked.has("0"), blocked.has("10000")]).toEqual([10_000, false, true]);
  });

  it.for([
    [{}, /pass `limiter`/],
    [{ ratelimit: {} }, /must be a Ratelimit/],
    [{ ratelimit: () => null, prefix: "api" }, /`prefix` has no effect/],
    [{ limiter, redis: {} }, /your own `redis`/],
    [{ limiter, name: 'a"b' }, /`name` must be/],
    [{ limiter, windowMs: "1 m" }, /`windowMs` must be/],
    [{ limiter, timeout: "2 s" }, /`timeout` must be/],
    [{ limiter, onError: "close" }, /`onError` must be/],
  ] as const)("rejects invalid options at start-up: %j", ([options, message], { expect }) => {
    expect(() => Reflect.apply(upstashRateLimit, null, [options])).toThrow(message);
  });
});
