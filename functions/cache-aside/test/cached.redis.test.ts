/**
 * @module
 * Tests the cost of `kv.cached` and its in-memory copies. Each `env` object acts as a new isolate, except that all of
 * them share those copies.
 */
import { beforeAll, beforeEach, describe, it, vi } from "vitest";
import { countCommands, countRoundTrips } from "../../../local/testing/stores/store-costs.ts";
import { useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { sleep } from "../../../shared/kernel/time.ts";
import { inOtherIsolate } from "../../../shared/testing/other-isolate.ts";
import { type PatternsOptions, patternsOf } from "../../library/patterns-of.ts";
import { cacheAside } from "../index.ts";
import { allKeys } from "../redis/keys.ts";

const TTL_MS_MAX = 366 * 86_400_000;

const { redis, direct } = useTestStores("redis");
const patterns = patternsOf(cacheAside);

const cold = (settings: object = {}, options?: PatternsOptions) =>
  patterns(
    inOtherIsolate({
      UPSTASH_REDIS_REST_URL: redis.url,
      UPSTASH_REDIS_REST_TOKEN: redis.token,
      ...settings,
    }),
    { tenant: "acme", ...options },
  );

async function costOf(work: () => Promise<unknown>) {
  let requests = 0;
  const commands = await countCommands(direct, async () => {
    requests = await countRoundTrips(redis, work);
  });
  return { requests, commands };
}

let id = "";
beforeEach(() => {
  id = crypto.randomUUID();
});

// The first call of a script sends its source.
beforeAll(async () => void (await cold().cached("scripts", () => 1)));

describe("kv.cached", () => {
  it("takes two requests for a miss, and one command for a hit that it expects", async ({
    expect,
  }) => {
    const [one, other] = [cold(), cold()];
    const costs = [];
    for (const kv of [one, one, other, other])
      costs.push(await costOf(() => kv.cached(id, () => 1)));
    await one.forget(id);
    costs.push(await costOf(() => one.cached(id, () => 1)));
    expect(costs).toEqual([
      { requests: 2, commands: 7 },
      { requests: 1, commands: 1 },
      { requests: 1, commands: 2 },
      { requests: 1, commands: 1 },
      { requests: 2, commands: 7 },
    ]);
  });

  it("takes two requests for twenty misses", async ({ expect }) => {
    const kv = cold();
    const ids = Array.from({ length: 20 }, (_, n) => `${id}-${n}`);
    expect(
      await countRoundTrips(redis, () => Promise.all(ids.map((one) => kv.cached(one, () => 1)))),
    ).toBe(2);
  });

  it("serves hits to a cold isolate from a full database", async ({ expect, onTestFinished }) => {
    await cold().cached(id, () => "cached");
    await direct.config("SET", "maxmemory", "1");
    onTestFinished(async () => void (await direct.config("SET", "maxmemory", "0")));
    expect(await cold().cached(id, () => "loaded")).toBe("cached");
  });

  it("loads when Redis reaches its plan's limit during a load, and after it", async ({
    expect,
    onTestFinished,
  }) => {
    onTestFinished(() => void redis.faults.clear());
    const message = "ERR max requests limit exceeded.";
    const exhausting = () => {
      redis.faults.add({ target: "main", kind: "error", status: 400, message });
      return "first";
    };
    expect(await cold().cached(id, exhausting)).toBe("first");
    expect(await cold().cached(id, () => "second")).toBe("second");
  });

  it("throws if Redis rejects the token", async ({ expect }) => {
    const kv = cold({ UPSTASH_REDIS_REST_TOKEN: "wrong" });
    await expect(kv.cached(id, () => 1)).rejects.toMatchObject({
      name: "Refused",
      code: "redis_unavailable",
      detail: expect.stringContaining("rejected the token"),
    });
  });

  it.for([TTL_MS_MAX, `${TTL_MS_MAX}`])("caches for %j ms", async (ttlMs, { expect }) => {
    await cold().cached(id, () => "first", { ttlMs: ttlMs as number });
    expect(await cold().cached(id, () => "second")).toBe("first");
  });

  it.for([TTL_MS_MAX + 1, Number.POSITIVE_INFINITY, Number.NaN, "1 h", null])(
    "rejects the TTL %s as the service does, before any work",
    async (given, { expect }) => {
      const ttlMs = given as number;
      const { error } = await cold().request("PUT /cache-aside/loaded/{id}", {
        path: { id },
        query: { grant: "g.1767225600000000", ttlMs },
        body: {},
      });
      const { code, status, errors } = { ...error };
      const load = vi.fn();
      const requests = await countRoundTrips(redis, () =>
        expect(cold().cached(id, load, { ttlMs })).rejects.toMatchObject({
          name: "Refused",
          message: "bad_query: ttlMs must be an integer between 0 and 31622400000.",
          code,
          status,
          errors,
        }),
      );
      expect([requests, load.mock.calls]).toEqual([0, []]);
    },
  );
});

describe("maxStaleMs", () => {
  const STALE = { maxStaleMs: 5_000 };
  let nowMs = 0;
  beforeEach(() => {
    nowMs = Math.ceil(performance.now());
    // The wall clock stands still too, ahead of the store's, because it would otherwise show a sleep.
    const clocks = [
      vi.spyOn(performance, "now").mockImplementation(() => nowMs),
      vi.spyOn(Date, "now").mockReturnValue(Date.now() + 30_000),
    ];
    return () => {
      for (const clock of clocks) clock.mockRestore();
    };
  });

  /** Invalidates as another isolate would. */
  const forgetElsewhere = () => direct.del(...allKeys({ instance: "main", tenant: "acme", id }));

  it("serves a private copy without a request, only to calls that allow it", async ({ expect }) => {
    (await cold().cached(id, () => ["old"], STALE)).push("changed");
    await forgetElsewhere();
    const cost = await costOf(async () => {
      (await cold().cached(id, () => ["new"], STALE)).push("changed");
      expect(await cold().cached(id, () => ["new"], STALE)).toEqual(["old"]);
    });
    expect(cost).toEqual({ requests: 0, commands: 0 });
    expect(await cold().cached(id, () => ["new"])).toEqual(["new"]);
  });

  it("counts the age from before the read", async ({ expect }) => {
    const slowly = () => {
      nowMs += 4_000;
      return "old";
    };
    await cold().cached(id, slowly, STALE);
    await forgetElsewhere();
    nowMs += 999;
    expect(await cold().cached(id, () => "new", STALE)).toBe("old");
    nowMs += 1;
    expect(await cold().cached(id, () => "new", STALE)).toBe("new");
  });

  it("counts the time that the device slept", async ({ expect }) => {
    await cold().cached(id, () => "old", STALE);
    await forgetElsewhere();
    vi.mocked(Date.now).mockReturnValue(Date.now() + STALE.maxStaleMs);
    expect(await cold().cached(id, () => "new", STALE)).toBe("new");
  });

  it.for([0, 600_000])("expires with the TTL of its load: %i", async (maxStaleMs, { expect }) => {
    const long = { maxStaleMs: 600_000, ttlMs: 600_000 };
    // The wall clock is 30 s ahead, so more than 30 s of the TTL remain only once the store's clock has moved on.
    await sleep(5);
    await cold().cached(id, () => undefined, { ttlMs: 60_000, maxStaleMs });
    await cold().cached(id, () => "new", long);
    await forgetElsewhere();
    nowMs += 30_000;
    expect(await cold().cached(id, () => "new", long)).toBe(undefined);
    nowMs += 30_000;
    expect(await cold().cached(id, () => "new", long)).toBe("new");
  });

  it("keeps tenants, instances and databases apart", async ({ expect }) => {
    await cold().cached(id, () => "mine", STALE);
    await forgetElsewhere();
    const others = [
      cold({}, { tenant: "other" }),
      cold({ INSTANCE: "other" }),
      cold({ UPSTASH_REDIS_REST_URL: `${redis.url}/` }),
    ];
    for (const kv of others) expect(await kv.cached(id, () => "theirs", STALE)).toBe("theirs");
    expect(await cold().cached(id, () => "new", STALE)).toBe("mine");
  });

  it("drops a copy when this isolate invalidates it, by either API", async ({ expect }) => {
    const [kv, long] = [cold(), id.repeat(9)];
    for (const one of [id, long]) {
      await kv.cached(one, () => 1, STALE);
      await cold().forget(one);
      expect(await kv.cached(one, () => 2, STALE)).toBe(2);
    }
    await cold().request("POST /cache-aside/invalidate", { body: { ids: [id] } });
    expect(await kv.cached(id, () => 3, STALE)).toBe(3);
  });

  it("keeps nothing of a read that was in flight during a forget", async ({ expect }) => {
    await cold().cached(id, () => "old");
    const { fetch } = globalThis;
    vi.spyOn(globalThis, "fetch").mockImplementationOnce(async (...request) => {
      const response = await fetch(...request);
      await cold().forget(id);
      return response;
    });
    expect(await cold().cached(id, () => "new", STALE)).toBe("old");
    expect(await cold().cached(id, () => "new", STALE)).toBe("new");
  });

  it("keeps nothing of a read that was made while a forget was in flight", async ({ expect }) => {
    await cold().cached(id, () => "old");
    const { fetch } = globalThis;
    vi.spyOn(globalThis, "fetch").mockImplementationOnce(async (...request) => {
      expect(await cold().cached(id, () => "new", STALE)).toBe("old");
      return await fetch(...request);
    });
    await cold().forget(id);
    expect(await cold().cached(id, () => "new", STALE)).toBe("new");
  });

  it("does not replace a copy with the result of an earlier read", async ({ expect }) => {
    await cold().cached(id, () => "old");
    const { fetch } = globalThis;
    vi.spyOn(globalThis, "fetch").mockImplementationOnce(async (...request) => {
      const response = await fetch(...request);
      await forgetElsewhere();
      nowMs += 1;
      await cold().cached(id, () => "new", STALE);
      return response;
    });
    expect(await cold().cached(id, () => "newer", STALE)).toBe("old");
    expect(await cold().cached(id, () => "newer", STALE)).toBe("new");
  });

  it("keeps what it loads while Redis is unavailable", async ({ expect }) => {
    const kv = cold();
    await direct.config("SET", "maxmemory", "1");
    try {
      expect(await kv.cached(id, () => "first", STALE)).toBe("first");
      expect(await kv.cached(id, () => "second", STALE)).toBe("first");
      nowMs += STALE.maxStaleMs;
      expect(await kv.cached(id, () => "third", STALE)).toBe("third");
    } finally {
      await direct.config("SET", "maxmemory", "0");
    }
  });

  it("keeps nothing of a load that another isolate has invalidated", async ({ expect }) => {
    const overtaken = () => forgetElsewhere().then(() => "old");
    expect(await cold().cached(id, overtaken, STALE)).toBe("old");
    expect(await cold().cached(id, () => "new", STALE)).toBe("new");
  });

  it("keeps nothing of such a load if it is too large to cache", async ({ expect }) => {
    const overtaken = () => forgetElsewhere().then(() => "x".repeat(300_000));
    await cold().cached(id, overtaken, STALE);
    expect(await cold().cached(id, () => "new", STALE)).toHaveLength(3);
  });

  it("stays within its memory limit", async ({ expect }) => {
    const large = "x".repeat(250_000);
    for (let n = 0; n < 17; n += 1) await cold().cached(`${id}-${n}`, () => large, STALE);
    const requestsFor = (n: number) =>
      countRoundTrips(redis, () => cold().cached(`${id}-${n}`, () => "", STALE));
    expect([await requestsFor(1), await requestsFor(0)]).toEqual([0, 1]);
  });

  it.for([-1, Number.NaN, Number.POSITIVE_INFINITY, "5", null])(
    "rejects %s",
    async (maxStaleMs, { expect }) => {
      const context = cold().cached(id, () => 1, { maxStaleMs: maxStaleMs as number });
      await expect(context).rejects.toThrow("maxStaleMs must be a finite number");
    },
  );
});
