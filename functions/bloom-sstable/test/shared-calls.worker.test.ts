import { env } from "cloudflare:workers";
import { afterEach, describe, it, vi } from "vitest";
import { LsmStore } from "../../../durable-objects/bloom-sstable/lsm-store.ts";
import { patternsOf } from "../../library/patterns-of.ts";
import { bloomSstable } from "../index.ts";

type Send = (method: string) => Promise<unknown>;

/** Opens a new store, and records its requests, such as `get` or `many 20`. `intercept` stands for the network. */
async function open(intercept = (method: string, send: Send) => send(method)) {
  const requests: string[] = [];
  const getByName = (name: string) =>
    new Proxy(env.SSTABLE_STORE.getByName(name), {
      get: (stub, method: string) => (argument: unknown[]) => {
        requests.push(method === "many" ? `many ${argument.length}` : method);
        return intercept(method, async (sent) => await Reflect.get(stub, sent)(argument));
      },
    });
  const kv = patternsOf(bloomSstable)({ SSTABLE_STORE: { getByName } });
  const store = kv.store(crypto.randomUUID());
  await store.set("a", 1);
  await Promise.all([store.get("a"), store.delete("b")]);
  requests.length = 0;
  return { kv, store, requests };
}

const times = <Result>(length: number, call: (at: number) => Promise<Result>) =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));
const caught = (call: Promise<unknown>) => call.catch((error: unknown) => error);

/** Runs `before` inside the object, ahead of each write to the key `odd`. */
function beforeOddWrite(before: () => Promise<unknown>): void {
  const { write } = LsmStore.prototype;
  vi.spyOn(LsmStore.prototype, "write").mockImplementation(async function (
    this: LsmStore,
    request,
  ) {
    if (request.key === "odd") await before();
    return await write.call(this, request);
  });
}

afterEach(() => {
  vi.restoreAllMocks();
});

describe("parallel calls to a store", () => {
  it("share one request for reads and one for writes, and each has its own result", async ({
    expect,
  }) => {
    const { kv, store, requests } = await open();
    const results = await Promise.all([
      store.get("a"),
      store.get("missing"),
      store.list({ prefix: "a" }),
      store.increment("count"),
      caught(store.set("a", 2, { ifAbsent: true })),
      store.batch([{ put: { key: "b", value: "x".repeat(2_000) } }]),
      kv.store(crypto.randomUUID()).get("a"),
    ]);
    expect(results).toMatchObject([
      1,
      null,
      { items: [{ key: "a", value: 1 }] },
      1,
      { code: "precondition_failed" },
      { version: expect.any(String) },
      null,
    ]);
    expect(requests.slice(0, 3).toSorted()).toEqual(["get", "many 3", "many 3"]);
  });

  it("write a key in the order of the calls, whatever the size of the values", async ({
    expect,
  }) => {
    const { store } = await open();
    await Promise.all([store.set("a", "x".repeat(5_000)), store.set("a", 5), store.increment("a")]);
    expect(await store.get("a")).toBe(6);
  });

  it("are split by count and by size", async ({ expect }) => {
    const { store, requests } = await open();
    const sharedBy = async (calls: Promise<unknown>) => {
      await calls;
      return requests.splice(0).filter((request) => request.startsWith("many"));
    };
    expect(await sharedBy(times(40, () => store.get("a")))).toEqual(["many 32", "many 8"]);
    expect(await sharedBy(times(12, () => store.list()))).toEqual(["many 10", "many 2"]);
    const large = "x".repeat(250_000);
    expect(await sharedBy(times(6, () => store.set("a", large)))).toEqual(["many 4", "many 2"]);
    expect(await times(18, async () => (await store.get("a")) === large)).not.toContain(false);
    // Sixteen values fill the response.
    expect(requests.slice(0, 3)).toEqual(["many 18", "get", "get"]);
  });

  it("do not wait for a slow one, and outlive one that is aborted", async ({ expect }) => {
    const stop = new AbortController();
    let sharedResponse: unknown;
    const { store, requests } = await open(async (method, send) => {
      if (method !== "many") return await send(method);
      stop.abort("left");
      sharedResponse = await send(method);
      return sharedResponse;
    });
    let isHeld = true;
    beforeOddWrite(async () => {
      while (isHeld) await scheduler.wait(1);
    });
    const slow = store.increment("odd");
    const others = await Promise.all([
      caught(store.set("b", 1, { signal: stop.signal })),
      caught(store.set("a", 2, { ifAbsent: true })),
    ]);
    await expect.poll(() => sharedResponse).toBeDefined();
    isHeld = false;
    expect(others).toMatchObject(["left", { code: "precondition_failed" }]);
    expect([await slow, requests[0]]).toEqual([1, "many 3"]);
  });

  it("are not failed or retried because one of them throws", async ({ expect }) => {
    const { store, requests } = await open();
    const quota = new Error("Exceeded allowed rows written in Durable Objects free tier.");
    beforeOddWrite(() => Promise.reject(quota));
    const results = await Promise.all([caught(store.set("odd", 1)), store.increment("a")]);
    expect(results).toMatchObject([{ outcome: "not_applied" }, 2]);
    expect(requests).toEqual(["many 2"]);
  });

  it("name the account's spending limit, and are not retried", async ({ expect }) => {
    const blocked = new Error("Exceeded the account's spending cap for Durable Objects.");
    let isBlocked = false;
    const { store, requests } = await open((method, send) =>
      isBlocked ? Promise.reject(blocked) : send(method),
    );
    isBlocked = true;
    const expected = {
      outcome: "not_applied",
      message: expect.stringContaining("spending limit"),
      problem: { overQuota: true, retryable: false },
    };
    const results = await Promise.all([caught(store.set("a", 1)), caught(store.set("b", 1))]);
    expect(results).toMatchObject([expected, expected]);
    expect(requests).toEqual(["many 2"]);
  });

  it.for<[string, (send: Send) => Promise<unknown>]>([
    ["the response is lost", (send) => send("many").then(() => Promise.reject(new Error("lost")))],
    ["the object lacks the method", (send) => send("noSuchMethod")],
  ])("are sent alone, and applied once, if %s", async ([, fail], { expect }) => {
    const { store, requests } = await open((method, send) =>
      method === "many" ? fail(send) : send(method),
    );
    expect((await times(3, () => store.increment("a"))).toSorted()).toEqual([2, 3, 4]);
    expect([...new Set(requests)]).toEqual(["many 3", "applyIncrement"]);
  });
});
