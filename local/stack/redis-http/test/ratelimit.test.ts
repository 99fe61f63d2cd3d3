/**
 * @module
 * `@upstash/ratelimit` through redis-http. Windows are a day long, so that none ends during a test. The ephemeral cache
 * is off, so that every result comes from Redis.
 */
import { IpDenyList, MultiRegionRatelimit, Ratelimit } from "@upstash/ratelimit";
import type { Redis } from "@upstash/redis";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { type Fixture, NODE, startFixture } from "./fixture.ts";

type Config = ConstructorParameters<typeof Ratelimit>[0];

const ALGORITHMS = Object.entries({
  fixedWindow: Ratelimit.fixedWindow(3, "1 d"),
  slidingWindow: Ratelimit.slidingWindow(3, "1 d"),
  tokenBucket: Ratelimit.tokenBucket(1, "1 d", 3),
  cachedFixedWindow: Ratelimit.cachedFixedWindow(3, "1 d"),
});
const MULTI_REGION_ALGORITHMS = Object.entries({
  fixedWindow: MultiRegionRatelimit.fixedWindow(3, "1 d"),
  slidingWindow: MultiRegionRatelimit.slidingWindow(3, "1 d"),
});

let regions: readonly [Fixture, Fixture, Fixture];
/** The library does not await all of its requests, and none may leak into the next test. */
const requestsSent: Promise<unknown>[] = [];

beforeAll(async () => {
  regions = await Promise.all([startFixture(), startFixture(), startFixture()]);
});
afterEach(async () => {
  await Promise.allSettled(requestsSent.splice(0));
  await Promise.all(regions.map(({ redis }) => redis.flushall()));
});
afterAll(() => Promise.all(regions.map((region) => region.stop())));

describe.for(ALGORITHMS)("%s", ([name, limiter]) => {
  const isCached = name === "cachedFixedWindow";
  const make = (more: Partial<Config> = {}) =>
    inOneRegion({ limiter, ephemeralCache: isCached && new Map(), ...more });

  it("allows three calls and rejects the fourth", async () => {
    const ratelimit = make();
    expect(await passes(ratelimit, 5)).toEqual([true, true, true, false, false]);
    expect(await passes(ratelimit, 1, "another")).toEqual([true]);
  });

  it("reports the remaining tokens without consuming any", async () => {
    const ratelimit = make();
    expect(await remaining(ratelimit)).toBe(3);
    await passes(ratelimit, 2);
    expect([await remaining(ratelimit), await remaining(ratelimit)]).toEqual([1, 1]);
  });

  it("starts over after resetUsedTokens", async () => {
    const ratelimit = make();
    await passes(ratelimit, 4);
    await ratelimit.resetUsedTokens("id");
    expect(await remaining(ratelimit)).toBe(3);
  });

  it("lets one call consume several tokens", async () => {
    const ratelimit = make();
    const first = await ratelimit.limit("id", { rate: 2 });
    await first.pending;
    expect(first).toMatchObject({ success: true, remaining: 1 });
    expect(await ratelimit.limit("id", { rate: 2 })).toMatchObject({ success: false });
  });

  // The library has no dynamic limits for this algorithm.
  if (isCached) return;

  it("obeys a dynamic limit at once", async () => {
    const ratelimit = make({ dynamicLimits: true });
    await ratelimit.setDynamicLimit({ limit: 1 });
    expect(await ratelimit.getDynamicLimit()).toEqual({ dynamicLimit: 1 });
    expect(await passes(ratelimit, 2)).toEqual([true, false]);
    await ratelimit.setDynamicLimit({ limit: false });
    expect(await ratelimit.getDynamicLimit()).toEqual({ dynamicLimit: null });
  });
});

describe("a limiter", () => {
  const ONE_A_DAY = Ratelimit.fixedWindow(1, "1 d");
  const requests = () => regions[0].http.counters()[NODE]?.requests ?? 0;

  it("gets NOSCRIPT on first use, and then needs one request per call", async () => {
    await clientOf(regions[0]).scriptFlush();
    const limiter = Ratelimit.slidingWindow(3, "1 d");
    const ratelimit = new Ratelimit({ redis: asUpstash(clientOf(regions[0])), limiter });
    const before = requests();
    await ratelimit.limit("id");
    expect(requests() - before).toBe(2);
    await ratelimit.limit("id");
    expect(requests() - before).toBe(3);
  });

  it("waits for the next window in blockUntilReady", async () => {
    const ratelimit = inOneRegion({ limiter: Ratelimit.fixedWindow(1, "200 ms") });
    expect(await passes(ratelimit, 1)).toEqual([true]);
    expect(await ratelimit.blockUntilReady("id", 30_000)).toMatchObject({ success: true });
  });

  it("with a cache needs no request for a caller that it has already rejected", async () => {
    const ratelimit = inOneRegion({ limiter: ONE_A_DAY, ephemeralCache: new Map() });
    expect(await passes(ratelimit, 2)).toEqual([true, false]);
    const before = requests();
    expect(await ratelimit.limit("id")).toMatchObject({ reason: "cacheBlock" });
    expect(requests()).toBe(before);
  });

  it("with analytics counts allowed and rejected calls", async () => {
    const ratelimit = inOneRegion({ limiter: ONE_A_DAY, analytics: true });
    await passes(ratelimit, 3);
    expect(await ratelimit["analytics"]?.getMostAllowedBlocked(1, 5)).toMatchObject({
      allowed: [{ identifier: "id", count: 1 }],
      ratelimited: [{ identifier: "id", count: 2 }],
    });
  });

  it("with protection rejects a name on the deny list", async () => {
    const [prefix, redis] = ["protected", clientOf(regions[0])];
    const limiter = Ratelimit.fixedWindow(3, "1 d");
    const ratelimit = inOneRegion({ limiter, prefix, enableProtection: true });
    // The list of addresses would come from the network.
    await IpDenyList.disableIpDenyList(redis, prefix);
    await redis.sadd(`${prefix}:denyList:all`, "bad-country");
    expect(await ratelimit.limit("id", { country: "fine" })).toMatchObject({ success: true });
    const denied = await ratelimit.limit("id", { country: "bad-country" });
    expect(denied).toMatchObject({ success: false, reason: "denyList" });
  });
});

describe.for(MULTI_REGION_ALGORITHMS)("%s in three regions", ([, limiter]) => {
  const make = () =>
    new MultiRegionRatelimit({ redis: regions.map(clientOf), limiter, ephemeralCache: false });

  it("allows three calls and rejects the fourth", async () => {
    expect(await passes(make(), 5)).toEqual([true, true, true, false, false]);
  });

  it("reports the remaining tokens, and starts over after resetUsedTokens", async () => {
    const ratelimit = make();
    await passes(ratelimit, 2);
    expect(await remaining(ratelimit)).toBe(1);
    await ratelimit.resetUsedTokens("id");
    // For fixed windows the library does not wait for its regions here.
    await expect.poll(() => remaining(ratelimit), { timeout: 30_000 }).toBe(3);
  });
});

function clientOf(region: Fixture): Redis {
  const client = region.client();
  client.use((request, next) => {
    const reply = next<never>(request);
    requestsSent.push(reply);
    return reply;
  });
  return client;
}

/** The limiter uses EVALSHA and key locking only if its client names a host of Upstash. The requests stay local. */
function asUpstash(redis: Redis): Redis {
  const client = { baseUrl: "https://test.upstash.io" };
  return new Proxy(redis, {
    get: (target, name) => (name === "client" ? client : Reflect.get(target, name)),
  });
}

function inOneRegion(config: Omit<Config, "redis">): Ratelimit {
  return new Ratelimit({ redis: clientOf(regions[0]), ephemeralCache: false, ...config });
}

async function remaining(ratelimit: Ratelimit | MultiRegionRatelimit): Promise<number> {
  return (await ratelimit.getRemaining("id")).remaining;
}

/** Awaits each call's background work, so that the regions agree. */
async function passes(
  ratelimit: Ratelimit | MultiRegionRatelimit,
  calls: number,
  identifier = "id",
): Promise<readonly boolean[]> {
  const passed: boolean[] = [];
  for (let call = 0; call < calls; call += 1) {
    const { success, pending, reason } = await ratelimit.limit(identifier);
    await pending;
    expect(reason).not.toBe("timeout");
    passed.push(success);
  }
  return passed;
}
