import { env } from "cloudflare:workers";
import { AsyncLocalStorage } from "node:async_hooks";
import { afterEach, describe, it, vi } from "vitest";
import { type Kv, patterns, type Values } from "../index.ts";
import { clientOf, newName, TRANSPORTS } from "./transports.ts";

const KEYSPACES = Object.entries<(kv: Kv) => Values<object>>({
  store: (kv) => kv.store("shared-updates"),
  ring: (kv) => kv.ring,
  quorum: (kv) => kv.quorum,
  shards: (kv) => kv.shards,
  items: (kv) => kv.items,
});

const increment = (count: number | null) => (count ?? 0) + 1;

describe.for(Object.entries(TRANSPORTS))("concurrent updates %s", ([, connect]) => {
  it.for(KEYSPACES)("get their own value or error in %s", async ([, keysOf], { expect }) => {
    const keys = keysOf(connect());
    const key = newName();
    await keys.set(key, []);
    const push = (item: string) =>
      keys.update<string[]>(key, (list) => {
        list?.push(item);
        if (item === "throws") throw { code: "own" };
        return list?.filter((one) => one === item || one.length < 10) ?? [];
      });
    const items = ["throws", "a", "throws", "b", "x".repeat(300_000), "c"];
    const calls = items.map((item) =>
      push(item).then(
        (list) => list.at(-1),
        ({ code }) => code,
      ),
    );
    expect(await Promise.all(calls)).toEqual(["own", "a", "own", "b", "too_large", "c"]);
    expect((await keys.get<string[]>(key))?.toSorted()).toEqual(["a", "b", "c"]);
  });

  it.for(
    Object.entries<unknown>({
      "nested too deeply": JSON.parse("[".repeat(129) + "]".repeat(129)),
    }),
  )("neither see nor hide an item that is %s", async ([, invalid], { expect }) => {
    const { items } = connect();
    const id = newName();
    const add = () => items.update(id, increment);
    const spoil = () => items.update(id, () => invalid).catch(({ status }) => status);
    const results = await Promise.all([spoil(), add(), spoil(), add()]);
    expect(results.toSorted()).toEqual([1, 2, 400, 400]);
  });

  it("do not share bytes", async ({ expect }) => {
    const files = connect().store<Uint8Array>(newName());
    await files.set("a", Uint8Array.of(1));
    const spoiled = files.update("a", (bytes) => Promise.reject(bytes?.fill(9)));
    const copy = () => files.update("a", (bytes) => Uint8Array.from(bytes ?? []));
    const spoiledLater = () => files.update("a", (bytes) => Promise.reject(bytes?.fill(8)));
    await Promise.allSettled([spoiled, copy(), spoiledLater(), copy()]);
    expect([...((await files.get("a")) ?? [])]).toEqual([1]);
  });
});

describe("an update that runs out of subrequests fails alone", () => {
  afterEach(() => void vi.restoreAllMocks());

  it.for([
    ["ring", 1],
    ["quorum", 1],
    ["shards", 0],
    ["items", 0],
  ] as const)("in %s, with %i left", async ([name, left], { expect }) => {
    const keys: Values<object> = TRANSPORTS["in a Worker"]()[name];
    const key = newName();
    await keys.set(key, 0);
    const budget = new AsyncLocalStorage<{ left: number }>();
    const original = globalThis.fetch;
    vi.spyOn(globalThis, "fetch").mockImplementation(async (...request) => {
      const own = budget.getStore();
      if (own && own.left-- <= 0) throw new Error("Too many subrequests.");
      return await original(...request);
    });
    const add = () => keys.update(key, increment);
    const others = Promise.all([add(), add(), add()]);
    const error = await budget.run({ left }, add).catch((thrown) => thrown);
    expect(error.detail).toContain("subrequest limit");
    expect((await others).toSorted()).toEqual([1, 2, 3]);
    expect(await keys.get(key)).toBe(error.outcome === "unknown" ? 4 : 3);
  });
});

it("updates of different tenants stay apart", async ({ expect }) => {
  const key = newName();
  const add = (tenant: string) => patterns(env, { tenant }).store("a").update(key, increment);
  expect(await Promise.all(["one", "two"].map(add))).toEqual([1, 1]);
});

it("an item's update sees Postgres, and leaves the cache alone", async ({ expect }) => {
  const kv = clientOf();
  const id = newName();
  await kv.items.set(id, 1);
  await expect(kv.items.update(id, (value) => Promise.reject(value))).rejects.toBe(1);
  const { response } = await kv.request("GET /cache-aside/items/{id}", { path: { id } });
  expect(response?.headers.get("Cache-Status")).toMatch(/fwd=miss; ttl/);
});
