/**
 * @module
 * `kv.cached` with `staleWhileRevalidateMs`, on a real Redis. The clocks of the callers, the service and the scripts
 * advance only when a test says so. Redis still holds every entry then, so only the service's checks can expire one.
 */
import { format } from "node:util";
import { beforeEach, describe, it, type Mock, vi } from "vitest";
import { spyOnLog } from "../../../local/testing/spy-on-log.ts";
import { clockedRedis } from "../../../local/testing/stores/store-clock.ts";
import { countCommands } from "../../../local/testing/stores/store-costs.ts";
import { useDirectRedis, useTestStores } from "../../../local/testing/stores/use-test-stores.ts";
import { createClient, KvError } from "../../../shared/client/index.ts";
import {
  type CachedOptionsFor,
  cached,
} from "../../../shared/client/patterns/cache-aside/cached.ts";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { createApp } from "../../app.ts";
import { patternsOf } from "../../library/patterns-of.ts";
import { createDepsFor } from "../../runtime/deps.ts";
import { cacheAside } from "../index.ts";
import { dataKey } from "../redis/keys.ts";
import { envOf, KEY, READING_KEY } from "./whole-worker.ts";

const TTL_MS = 60_000;
const WINDOW_MS = 600_000;
const STALE = { ttlMs: TTL_MS, staleWhileRevalidateMs: WINDOW_MS };

const { redis, direct } = useTestStores("redis");
const port = useDirectRedis(redis);
const depsFor = createDepsFor();

let id: string;
let nowMs: number;
let warn: Mock;
let keptAlive: Promise<unknown>[];

/** Each script takes a millisecond, so that no two grants are equal. */
const clocked = clockedRedis(port, () => ++nowMs);
const app = createApp((...request) =>
  Object.defineProperty(depsFor(...request), "redis", { value: clocked }),
);

beforeEach(() => {
  [id, nowMs, warn, keptAlive] = [crypto.randomUUID(), Date.now(), spyOnLog("warn"), []];
  const clocks = [vi.spyOn(Date, "now"), vi.spyOn(performance, "now")];
  for (const clock of clocks) clock.mockImplementation(() => nowMs);
  return () => {
    for (const clock of clocks) clock.mockRestore();
  };
});

const entryKey = () => dataKey({ instance: "routes", tenant: "test", id, kind: "loaded" });
const refreshed = () => Promise.allSettled(keptAlive);
const failing = () => vi.fn(() => Promise.reject(new Error("down")));

/** A caller with its own isolate. `rewrite` may change the URL of a request, or throw to lose it. */
function isolate({ key = KEY, rewrite = async (url: string) => url } = {}) {
  const [env, name] = [envOf({ redis }), crypto.randomUUID()];
  const fetch = vi.fn(async (url: string, init: RequestInit) =>
    app.request(await rewrite(url), init, env, { waitUntil() {} } as never),
  );
  const kv = createClient({ url: "http://service", key, fetch, deadlineMs: 10_000 });
  const keepAlive = <Result>(work: Promise<Result>) => {
    keptAlive.push(work);
    return work;
  };
  const scope = { name: () => name, clock: () => nowMs, keepAlive };
  const read = (load: () => unknown, options: CachedOptionsFor<unknown> = STALE) =>
    cached(kv.request, id, load, options, scope);
  const readAndRefresh: typeof read = (...call) => read(...call).finally(refreshed);
  return { kv, fetch, read, readAndRefresh };
}

/** A loader that runs until the test finishes it. */
function heldLoader() {
  let [start, finish, fail] = [() => {}, (_: string) => {}, (_: Error) => {}];
  const started = new Promise<void>((resolve) => {
    start = resolve;
  });
  const result = new Promise<string>((resolve, reject) => {
    [finish, fail] = [resolve, reject];
  });
  const load = vi.fn(() => {
    start();
    return result;
  });
  return { load, started, finish, fail };
}

describe("an expired value", () => {
  beforeEach(async () => {
    await isolate().read(() => "old");
    nowMs += TTL_MS;
  });

  it("is returned at once, while one caller refreshes it", async ({ expect }) => {
    const { load, started, finish } = heldLoader();
    const callers = [isolate(), isolate(), isolate()];
    const reads = callers.flatMap(({ read }) => [read(load), read(load), read(load)]);
    expect(await Promise.all(reads)).toEqual(Array(9).fill("old"));
    await started;
    finish("new");
    await refreshed();
    expect(await isolate().read(load, {})).toBe("new");
    expect(load).toHaveBeenCalledOnce();
    for (const { fetch } of callers)
      expect(fetch.mock.calls.filter(([url]) => url.includes("cursor="))).toHaveLength(1);
  });

  it("is refreshed by the library and the client, even if the caller aborts", async ({
    expect,
  }) => {
    const library = patternsOf(cacheAside)(envOf({ redis }), {
      tenant: "test",
      deadlineMs: 10_000,
    });
    for (const [kv, before, after] of [
      [library, "old", "newer"],
      [isolate().kv, "newer", "newest"],
    ] as const) {
      const stop = new AbortController();
      expect(await kv.cached(id, () => after, { ...STALE, signal: stop.signal })).toBe(before);
      stop.abort();
      await expect.poll(() => direct.get(entryKey())).toContain(after);
      nowMs += TTL_MS;
    }
  });

  it("survives a failed refresh, which is logged and repeated after a pause", async ({
    expect,
  }) => {
    const [{ readAndRefresh }, load] = [isolate(), failing()];
    const loads = [];
    for (const ms of [0, 0, 4_900, 100]) {
      nowMs += ms;
      expect(await readAndRefresh(load)).toBe("old");
      loads.push(load.mock.calls.length);
    }
    expect(loads).toEqual([1, 1, 1, 2]);
    expect(warn).toHaveBeenCalledWith(
      expect.stringContaining("could not refresh"),
      new Error("down"),
    );
    expect(await countCommands(direct, () => readAndRefresh(load))).toBe(2);
  });

  it("logs a refresh's failed condition without its key", async ({ expect }) => {
    const key = "ann@example.com";
    const cause = new KvError({
      code: "precondition_failed",
      status: 412,
      retryable: false,
      detail: "",
      key,
    });
    await isolate().readAndRefresh(() => Promise.reject(new Error("Sign-up failed", { cause })));
    const line = format(...(warn.mock.lastCall ?? []));
    expect(line).toContain("precondition_failed");
    expect(line).not.toContain(key);
    expect(cause.problem.key).toBe(key);
  });

  it("makes no caller that needs a value wait for that pause", async ({ expect }) => {
    const { read, readAndRefresh, fetch } = isolate();
    await readAndRefresh(failing());
    fetch.mockClear();
    expect(await read(() => "new", {})).toBe("new");
    expect(fetch).toHaveBeenCalledTimes(2);
  });

  it("makes such a caller wait for at most two failed refreshes", async ({ expect }) => {
    let polls = 0;
    let failRefresh = async () => {};
    // Before every other poll, the refresh fails and another isolate takes the lease.
    const rewrite = async (url: string) => {
      if (++polls % 2 === 0) return url;
      await failRefresh();
      const { load, started, fail } = heldLoader();
      await isolate().read(load);
      const running = keptAlive.slice(-2);
      await started;
      failRefresh = async () => {
        fail(new Error("down"));
        await Promise.all(running);
      };
      return url;
    };
    expect(await isolate({ rewrite }).read(() => "own", {})).toBe("own");
    expect(polls).toBe(5);
    await failRefresh();
  });

  it("is returned if the request for the lease fails", async ({ expect }) => {
    const rewrite = async (url: string) => {
      if (url.includes("cursor=")) throw new TypeError("Network connection lost.");
      return url;
    };
    const load = failing();
    expect(await isolate({ rewrite }).readAndRefresh(load)).toBe("old");
    expect(load).not.toHaveBeenCalled();
    expect(warn.mock.lastCall?.[1]).toMatchObject({ code: "no_answer" });
  });

  it("is deleted by `forget`, which also revokes its refresh", async ({ expect }) => {
    const [{ kv, read }, { load, started, finish }] = [isolate(), heldLoader()];
    await read(load);
    await started;
    await kv.forget(id);
    finish("outdated");
    await refreshed();
    expect(await read(() => "new")).toBe("new");
  });

  /** A caller whose id is forgotten between its first request and its poll with a cursor. */
  const overtakenByForget = () =>
    isolate({
      async rewrite(url) {
        if (url.includes("cursor=")) await isolate().kv.forget(id);
        return url;
      },
    });

  it("is not refreshed if it was forgotten while the refresh was queued", async ({ expect }) => {
    expect(await overtakenByForget().readAndRefresh(() => "outdated")).toBe("old");
    const { read, fetch } = isolate();
    expect(await read(() => "new")).toBe("new");
    expect(fetch, "the refresh has left no lease to wait for").toHaveBeenCalledTimes(2);
    expect(warn).not.toHaveBeenCalled();
  });

  it("is loaded and stored by a waiting caller if it is forgotten", async ({ expect }) => {
    const { load, started, finish } = heldLoader();
    await isolate().read(load);
    await started;
    expect(await overtakenByForget().read(() => "new", {})).toBe("new");
    finish("outdated");
    await refreshed();
    expect(await isolate().read(() => "not stored")).toBe("new");
  });

  it.for([
    ["a TTL of 0", 0, "new"],
    ["a TTL that has elapsed", -5, "new"],
    ["a computed TTL of 0", () => 0, "new"],
    ["an oversized result", TTL_MS, "x".repeat(300_000)],
  ] as const)("ends with %s", async ([, ttlMs, value], { expect }) => {
    const { read, readAndRefresh } = isolate();
    expect(await readAndRefresh(() => value, { ...STALE, ttlMs })).toBe("old");
    expect(await direct.pexpiretime(entryKey())).toBeLessThan(nowMs + TTL_MS);
    expect(await read(() => "next")).toBe("next");
  });

  it("ends with the reader's window", async ({ expect }) => {
    const options = { staleWhileRevalidateMs: 1_000 };
    nowMs += 900;
    expect(await isolate().readAndRefresh(failing(), options)).toBe("old");
    nowMs += 100;
    await expect(isolate().read(failing(), options)).rejects.toThrow("down");
  });

  it("is not copied to memory", async ({ expect }) => {
    const { readAndRefresh } = isolate();
    const read = () => readAndRefresh(() => "new", { ...STALE, maxStaleMs: 5_000 });
    expect([await read(), await read()]).toEqual(["old", "new"]);
  });

  it("is not returned to another value's loader", async ({ expect }) => {
    const { kv, read } = isolate();
    expect(await kv.cached(`page-${id}`, () => read(() => "new"))).toBe("new");
    nowMs += TTL_MS;
    expect(await read(failing()), "the inner load keeps its stale period").toBe("new");
    await refreshed();
  });

  it("survives a failed load inside another value's loader", async ({ expect }) => {
    const { kv, read, readAndRefresh } = isolate();
    await expect(kv.cached(`page-${id}`, () => read(failing()))).rejects.toThrow("down");
    expect(await readAndRefresh(failing())).toBe("old");
  });

  it("is not returned to a read-only key", async ({ expect }) => {
    expect(await isolate({ key: READING_KEY }).read(() => "new")).toBe("new");
  });
});

describe("staleWhileRevalidateMs", () => {
  it("gives a loader no copy from memory", async ({ expect }) => {
    const { kv, read } = isolate();
    const options = { maxStaleMs: 5_000 };
    await read(() => "old", options);
    await direct.del(entryKey());
    expect(await read(() => "new", options)).toBe("old");
    expect(await kv.cached(`page-${id}`, () => read(() => "new", options))).toBe("new");
  });

  it("stores an entry whose expiry older versions check", async ({ expect }) => {
    const [{ kv }, path] = [isolate(), { id }];
    const { data } = await kv.request("GET /cache-aside/loaded/{id}", { path });
    const [atMs, query] = [nowMs, { grant: String(data?.grant), ...STALE }];
    await kv.request("PUT /cache-aside/loaded/{id}", { path, query, body: {} });
    // They ignore the expiry if the last number, the load time, is 0.
    expect(await direct.get(entryKey())).toBe(`1 0 ${atMs} ${atMs + TTL_MS} 1\n{}`);
    expect(await direct.pexpiretime(entryKey())).toBe(atMs + TTL_MS + WINDOW_MS);
    nowMs += TTL_MS;
    const stale = await kv.request("GET /cache-aside/loaded/{id}", {
      path,
      query: { staleWhileRevalidateMs: WINDOW_MS, withTtl: "true" },
    });
    expect(stale.data).toEqual({ staleCursor: 10 ** 14 + atMs, ttlMs: 0 });
  });

  it("serves a value whose load outlasted its TTL", async ({ expect }) => {
    await isolate().read(() => {
      nowMs += 2 * TTL_MS;
      return "slow";
    });
    expect(await isolate().readAndRefresh(failing())).toBe("slow");
    expect(await isolate().read(() => "new", {})).toBe("new");
  });

  it("refreshes each expiry of a short TTL", async ({ expect }) => {
    const { readAndRefresh } = isolate();
    const values = [];
    for (const value of [1, 2, 3, 4]) {
      values.push(await readAndRefresh(() => value, { ...STALE, ttlMs: 100 }));
      nowMs += 100;
    }
    expect(values).toEqual([1, 1, 2, 3]);
  });

  it.for([1, 2])("loses no race with `forget` (seed %i)", async (seed, { expect }) => {
    const random = seededRandom(seed);
    const { kv, read } = isolate();
    let [version, overtaken] = [0, 0];
    const yieldToOthers = async () => {
      while (random() < 0.8) await direct.ping();
    };
    const options = { ...STALE, ttlMs: 1 };
    await read(() => version, options);
    for (let round = 0; round < 15; round += 1) {
      // Chance alone might never let `forget` overtake a load.
      const held = round % 5 === 0 ? heldLoader() : null;
      const load = async () => {
        const loaded = version;
        if (loaded === round) await held?.load();
        await yieldToOthers();
        if (loaded < version) overtaken += 1;
        return loaded;
      };
      expect(await read(load, options)).toBe(version);
      await (held?.started ?? yieldToOthers());
      version += 1;
      await kv.forget(id);
      held?.finish("");
      if (random() < 0.5) await refreshed();
      expect(await read(load, options)).toBe(version);
      await refreshed();
    }
    expect(overtaken).toBeGreaterThanOrEqual(3);
  });

  it.for([-1, Number.NaN, Number.POSITIVE_INFINITY, "1 h", null, true])(
    "rejects %s before any work",
    async (given, { expect }) => {
      const { read, fetch } = isolate();
      await expect(read(failing(), { staleWhileRevalidateMs: given as number })).rejects.toThrow(
        "bad_query: staleWhileRevalidateMs must be an integer between 0 and 31622400000.",
      );
      expect(fetch).not.toHaveBeenCalled();
    },
  );
});
