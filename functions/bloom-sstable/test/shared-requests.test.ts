/** @module Shared calls in a Worker of their own, which has separate requests and stores its tables in R2. */
import { beforeAll, expect, it } from "vitest";
import { bundleSource } from "../../../local/testing/processes/bundle-source.ts";
import { moduleWorker, QUIET, startMiniflare } from "../../../local/testing/processes/miniflare.ts";

// The Worker and its objects run in one isolate, so they share these variables.
const APP = `
import { SstableStore as Original } from "../../../durable-objects/bloom-sstable/sstable-store.ts";
import { patternsOf } from "../../library/patterns-of.ts";
import { bloomSstable } from "../index.ts";

const responses = [];
const visitors = [];
let isR2Held = false;
let shared;
let r2Reads = 0;

export class SstableStore extends Original {
  constructor(ctx, env) {
    const get = (bucket, method) => async (...args) => {
      if (method === "get") r2Reads += 1;
      while (isR2Held) await scheduler.wait(1);
      return await bucket[method](...args);
    };
    super(ctx, { ...env, SSTABLES: new Proxy(env.SSTABLES, { get }) });
  }
  async many(calls) {
    const results = await super.many(calls);
    responses.push(results.map(({ kind }) => kind));
    return results;
  }
}

const scenarios = {
  async r2({ kv }) {
    const store = kv.store("r2");
    await store.set("flushed", 1);
    await kv.request("POST /bloom-sstable/stores/{store}/flush", { path: { store: "r2" } });
    await store.set("recent", 2);
    isR2Held = true;
    const slow = store.get("flushed");
    const fast = await store.get("recent");
    isR2Held = false;
    return [await slow, fast];
  },
  async coldGetMany({ kv }) {
    const store = kv.store("cold");
    const keys = [..."abcdefghij"];
    await store.batch(keys.map((key) => ({ put: { key, value: key } })));
    await kv.request("POST /bloom-sstable/stores/{store}/flush", { path: { store: "cold" } });
    r2Reads = 0;
    return [(await store.getMany(keys)).join(""), r2Reads];
  },
  // The second visitor wakes both in one tick, and they use the same client.
  async visit({ kv, argument: length }) {
    shared ??= kv.store("visits");
    await new Promise((resolve) => {
      setTimeout(resolve, 60_000);
      if (visitors.push(resolve) === 2) for (const wake of visitors) wake();
    });
    return await Promise.all(Array.from({ length }, () => shared.increment("count")));
  },
  async overload({ env }) {
    const wait = () =>
      Promise.reject(Object.assign(new Error("Durable Object is overloaded."), { overloaded: true }));
    const getByName = (name) => ({
      increment: wait,
      many: async (calls) =>
        (await env.SSTABLE_STORE.getByName(name).many(calls)).map(() => ({ kind: "deferred", wait })),
    });
    const store = patternsOf(bloomSstable)({ SSTABLE_STORE: { getByName } }).store("overload");
    return await Promise.all(["a", "b"].map((key) => store.increment(key).catch((error) => error.outcome)));
  },
  responses: () => responses.splice(0),
};

export default {
  async fetch(request, env) {
    const [, name, argument] = new URL(request.url).pathname.split("/");
    const kv = patternsOf(bloomSstable)(env, { deadlineMs: 30_000 });
    return Response.json(await scenarios[name]({ kv, env, argument }));
  },
};`;

let worker: ReturnType<typeof startMiniflare>;

beforeAll(async () => {
  const app = {
    ...moduleWorker(await bundleSource(APP, { dir: import.meta.dirname })),
    durableObjects: { SSTABLE_STORE: { className: "SstableStore", useSQLite: true } },
    r2Buckets: ["SSTABLES"],
  };
  worker = startMiniflare([app], QUIET);
  return () => worker.dispose();
});

async function run<Item>(path: string): Promise<Item[]> {
  return JSON.parse(await (await worker.dispatchFetch(`http://app/${path}`)).text());
}

it("a read that waits for R2 does not hold up the read beside it", async () => {
  expect(await run("r2")).toEqual([1, 2]);
  expect(await run("responses")).toEqual([["deferred", "returned"]]);
});

it("the lookups of a getMany share their reads from R2", async () => {
  const [values, reads] = await run("coldGetMany");
  expect(values).toBe("abcdefghij");
  // The index, the filter and a block, which a slow machine may read again. Unshared, each is read ten times.
  expect(reads).toBeGreaterThanOrEqual(3);
  expect(reads).toBeLessThan(30);
});

it("two Worker requests never share a request to a store", async () => {
  const counts = await Promise.all([run("visit/2"), run("visit/3")]);
  expect(counts.flat().toSorted()).toEqual([1, 2, 3, 4, 5]);
  const responses = await run<string[]>("responses");
  expect(responses.map(({ length }) => length).toSorted()).toEqual([2, 3]);
});

it("a slow write's outcome is unknown if the object is too busy to report it", async () => {
  expect(await run("overload")).toEqual(["unknown", "unknown"]);
  expect(await run("responses")).toHaveLength(1);
});
