/**
 * @module
 * `kv.cached` with slow loaders, over HTTP to a real Redis, with one isolate for each caller. The callers' timers are fake, and
 * the lease in Redis is aged to match, so minutes pass in milliseconds.
 */
import { setImmediate } from "node:timers/promises";
import { afterEach, beforeEach, describe, it, vi } from "vitest";
import { withTickingClock } from "../../../local/testing/stores/store-clock.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { createClient } from "../../../shared/client/index.ts";
import { storedCacheId, storedName } from "../../../shared/client/methods/stored-name.ts";
import type { CachedOptions } from "../../../shared/client/patterns/cache-aside/cached.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import type { RedisPort } from "../../../shared/redis/port.ts";
import { createApp } from "../../app.ts";
import { createDepsFor } from "../../runtime/deps.ts";
import { allKeys, dataKey } from "../redis/keys.ts";
import { ageLease } from "./lease-age.ts";
import { envOf, KEY } from "./whole-worker.ts";

const { redis } = useTestStores("redis");
const port = useDirectRedis(redis);
const depsFor = createDepsFor();
/** Leases age only by the fake time, through `ageLease`. */
let ticking: RedisPort;
const app = createApp((...request) =>
  Object.defineProperty(depsFor(...request), "redis", { value: ticking }),
);

type Fault = "lose request" | "lose response" | undefined;

let id: string;
let loads: number;
let agedAtMs: number;
let queue: Promise<unknown>;
let inFlight = 0;

beforeEach(() => {
  ticking = withTickingClock(port);
  // The fake date starts ahead of the store's, so that no write expires.
  vi.useFakeTimers({
    toFake: ["setTimeout", "clearTimeout", "performance", "Date"],
    now: Date.now() + 30_000,
  });
  [id, loads, agedAtMs, queue] = [crypto.randomUUID(), 0, performance.now(), Promise.resolve()];
});
afterEach(() => void vi.useRealTimers());

/**
 * A caller with its own isolate. `faultOf` receives each request's method, and its number among the requests with that
 * method.
 */
function caller(faultOf: (method: string, nth: number) => Fault = () => undefined) {
  const env = envOf({ redis });
  const sent: string[] = [];
  const serve = async (url: string, init: RequestInit) => {
    const { method = "" } = init;
    sent.push(method);
    const fault = faultOf(method, sent.filter((one) => one === method).length);
    if (fault === "lose request") throw new TypeError("Network connection lost.");
    const item = { instance: env.INSTANCE, tenant: "test", id, kind: "loaded" } as const;
    await ageLease(port, item, Math.round(performance.now() - agedAtMs));
    agedAtMs = performance.now();
    const response = await app.request(url, init, env, { waitUntil() {} } as never);
    if (fault === "lose response") throw new TypeError("Network connection lost.");
    return response;
  };
  const fetch = (url: string, init: RequestInit) => {
    inFlight += 1;
    const response = queue.then(() => serve(url, init));
    queue = Promise.allSettled([response]).then(() => {
      inFlight -= 1;
    });
    return response;
  };
  const kv = createClient({ url: "http://service", key: KEY, fetch });
  /** Resolves to the number of the load whose value the caller received. */
  const read = (loadMs: number, options?: CachedOptions) => {
    const load = () => new Promise<number>((resolve) => setTimeout(resolve, loadMs, ++loads));
    return kv.cached(id, load, options);
  };
  return { kv, sent, read };
}

/** Fires the timers one by one, whenever no request is in flight, until `work` has settled. */
async function run<Result>(work: Promise<Result>): Promise<Result> {
  let isSettled = false;
  void Promise.allSettled([work]).then(() => {
    isSettled = true;
  });
  for (;;) {
    do {
      await queue;
      for (let turn = 0; turn < 3; turn += 1) await setImmediate();
    } while (inFlight > 0);
    if (isSettled) return await work;
    vi.advanceTimersToNextTimer();
  }
}

const pass = (ms: number) => run(new Promise((resolve) => setTimeout(resolve, ms)));

describe("a slow loader", () => {
  it("runs once for five minutes, with fewer than 40 requests per caller", async ({ expect }) => {
    const callers = [caller(), caller(), caller()];
    const values = await run(Promise.all(callers.map(({ read }) => read(299_000))));
    expect([values, loads]).toEqual([[1, 1, 1], 1]);
    for (const { sent } of callers) expect(sent.length).toBeLessThan(40);
  });

  it("runs once although responses and requests are lost", async ({ expect }) => {
    const holder = caller((method, nth) => {
      if (method === "POST")
        return (["lose request", undefined, "lose response"] as const)[nth % 3];
      return nth === 1 ? "lose response" : undefined;
    });
    const waiter = caller((_, nth) => (nth % 3 === 0 ? "lose response" : undefined));
    const values = await run(Promise.all([holder.read(20_000), waiter.read(20_000)]));
    expect([values, loads]).toEqual([[1, 1], 1]);
  });

  it.for([
    [500, 4_000],
    [12_000, 9_000],
  ] as const)(
    "that is killed after %i ms is replaced within %i ms, once",
    async ([lifeMs, withinMs], { expect }) => {
      let isDead = false;
      void caller(() => (isDead ? "lose request" : undefined)).read(3_600_000);
      const waiters = Promise.all([caller().read(5_000), caller().read(5_000)]);
      await pass(lifeMs);
      expect(loads).toBe(1);
      isDead = true;
      await pass(withinMs);
      expect(loads).toBe(2);
      expect(await run(waiters)).toEqual([2, 2]);
    },
  );

  it("that fails after a takeover lets the next caller load at once", async ({ expect }) => {
    void caller((method) => (method === "GET" ? undefined : "lose request")).read(3_600_000);
    const fail = () => new Promise((_, reject) => setTimeout(reject, 5_000, new Error("failed")));
    await expect(run(caller().kv.cached(id, fail))).rejects.toThrow("failed");
    const next = caller();
    await run(next.read(0));
    expect(next.sent).toEqual(["GET", "PUT"]);
  });

  it("that keeps failing makes no caller wait for more than two failures", async ({ expect }) => {
    const fail = () => new Promise((_, reject) => setTimeout(reject, 10_000, new Error("down")));
    const waitsMs = Array.from({ length: 8 }, async (_, at) => {
      // Some callers arrive late, and compete with the waiting ones.
      await new Promise((resolve) => setTimeout(resolve, Math.max(0, at - 5) * 10_100));
      const startedAtMs = performance.now();
      await expect(caller().kv.cached(id, fail)).rejects.toThrow("down");
      return performance.now() - startedAtMs;
    });
    expect(Math.max(...(await run(Promise.all(waitsMs))))).toBeLessThan(36_000);
  });

  it("that fails once is replaced by a single load", async ({ expect }) => {
    const load = () =>
      new Promise((resolve, reject) => setTimeout(++loads === 1 ? reject : resolve, 10_000, loads));
    const reads = Array.from({ length: 4 }, () => caller().kv.cached(id, load).catch(String));
    expect([await run(Promise.all(reads)), loads]).toEqual([["1", 2, 2, 2], 2]);
  });

  it("whose value gets no TTL serves only its own caller", async ({ expect }) => {
    const load = () => new Promise<number>((resolve) => setTimeout(resolve, 10_000, ++loads));
    const options = { ttlMs: (value: number) => (value === 1 ? 0 : 59_999.5), maxStaleMs: 9_000 };
    const read = () => caller().kv.cached(id, load, options);
    expect(await run(Promise.all([read(), read(), read()]))).toEqual([1, 2, 2]);
    expect([await run(read()), await run(caller().read(0))]).toEqual([2, 2]);
  });

  it("whose values never get a TTL runs once for each caller", async ({ expect }) => {
    const reads = Array.from({ length: 5 }, () => caller().read(10_000, { ttlMs: 0 }));
    expect((await run(Promise.all(reads))).sort()).toEqual([1, 2, 3, 4, 5]);
  });

  it("cannot store, or keep others waiting, after an invalidation", async ({ expect }) => {
    const holder = caller();
    const outdated = holder.read(20_000);
    await pass(5_500);
    await run(caller().kv.forget(id));
    const sentBefore = holder.sent.length;
    expect(await run(outdated)).toBe(1);
    expect(holder.sent.slice(sentBefore)).toEqual(["POST", "PUT"]);
    expect(await run(caller().read(0))).toBe(2);
  });

  it("that outlasts the TTL serves its waiters, and no later caller", async ({ expect }) => {
    const together = () => [caller(), caller()].map(({ read }) => read(6_000, { ttlMs: 1 }));
    expect(await run(Promise.all(together()))).toEqual([1, 1]);
    expect(await run(Promise.all(together()))).toEqual([2, 2]);
  });

  it("is awaited only until a waiter's deadline or signal", async ({ expect }) => {
    void caller().read(3_600_000);
    const stop = new AbortController();
    const stopped = caller().read(0, { signal: stop.signal });
    expect(await run(caller().read(0, { deadlineMs: 5_000 }))).toBe(2);
    stop.abort(new Error("left"));
    await expect(run(stopped)).rejects.toThrow("left");
  });
});

describe("a value that is forgotten during every load", () => {
  const LOAD_MS = 600;
  const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

  it.for([1, 2])(
    "is read within three loads, and is never too old (seed %i)",
    async (seed, { expect }) => {
      const random = seededRandom(seed);
      const { kv } = caller();
      let [version, forgotten] = [0, 0];
      const load = async () => {
        const loaded = version;
        loads += 1;
        await sleep(LOAD_MS);
        return loaded;
      };
      const write = async () => {
        while (version < 10) {
          await sleep(200 + random() * 350);
          version += 1;
          await kv.forget(id);
          forgotten = version;
        }
      };
      const read = async () => {
        await sleep(random() * 2_000);
        const [startedAtMs, oldest] = [performance.now(), forgotten];
        expect(await kv.cached(id, load)).toBeGreaterThanOrEqual(oldest);
        return performance.now() - startedAtMs;
      };
      const [, ...waitsMs] = await run(Promise.all([write(), ...Array.from({ length: 20 }, read)]));
      expect(Math.max(...waitsMs)).toBeLessThan(3 * LOAD_MS);
      expect(loads).toBeLessThan(10);
    },
  );

  it("is not copied into the memory of a caller that waited for it", async ({ expect }) => {
    const options = { maxStaleMs: 60_000 };
    const forgetElsewhere = () =>
      port.command(["DEL", ...allKeys({ instance: "routes", tenant: "test", id })]);
    let finish = (_: number) => {};
    const loaded = new Promise<number>((resolve) => {
      finish = resolve;
    });
    const holder = caller().kv.cached(id, () => loaded);
    const waiter = caller().read(0, options);
    await pass(500);
    await forgetElsewhere();
    finish(0);
    expect([await holder, await run(waiter)]).toEqual([0, 0]);
    expect(await run(caller().read(0, options))).toBe(1);
  });
});

describe("the id of a cached value", () => {
  it.for(["auth0|62c1", "https://example.com/a?b=%2F", "größe 38", "a=0A", "ä".repeat(128)])(
    "is stored unchanged if the service accepts it: %s",
    async (given, { expect }) => {
      const { kv } = caller();
      const key = dataKey({ instance: "routes", tenant: "test", id: given, kind: "loaded" });
      await run(kv.cached(given, () => 1));
      expect(await port.command(["EXISTS", key])).toBe(1);
      await run(kv.forget(given));
      expect(await port.command(["EXISTS", key])).toBe(0);
    },
  );

  it("can be any other string, and never collides with its escaped form", async ({ expect }) => {
    const { kv } = caller();
    const url = `https://example.com/${"ä".repeat(2_000)}`;
    const others = ["b\n", "..", "\ud800", "\ud801", "ä".repeat(129), `${url}1`, `${url}2`];
    const escaped = await Promise.all([...others.map(storedName), ...others.map(storedCacheId)]);
    const ids = [...others, ...escaped];
    for (const [at, one] of ids.entries()) await kv.cached(one, () => at);
    await kv.forget(others);
    const values = await Promise.all(ids.map((one) => kv.cached(one, () => "forgotten")));
    expect(values).toEqual(ids.map((_, at) => (at < others.length ? "forgotten" : at)));
  });
});

describe("a synchronous loader", () => {
  it("is cached with two requests, and may throw", async ({ expect }) => {
    const { kv, sent } = caller();
    await expect(run(kv.cached(id, () => JSON.parse("{")))).rejects.toThrow(SyntaxError);
    expect([await run(kv.cached(id, () => 1)), await run(kv.cached(id, () => 2))]).toEqual([1, 1]);
    await pass(5_000);
    expect(sent).toEqual(["GET", "PUT", "GET", "PUT", "GET"]);
  });
});
