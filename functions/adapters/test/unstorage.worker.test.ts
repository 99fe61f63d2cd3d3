import { createStorage } from "unstorage";
import { describe, it } from "vitest";
import { newName, TRANSPORTS } from "../../library/test/transports.ts";
import storeDriver from "../unstorage/index.ts";

describe.for(Object.entries(TRANSPORTS))("the unstorage driver %s", ([, transport]) => {
  const newStore = () => transport().store(newName());

  it("returns the same items as unstorage's memory driver", async ({ expect }) => {
    const values = [
      "text",
      "",
      "\uFEFFa",
      '"quoted"',
      "12345678901234567890",
      0,
      false,
      null,
      { a: ["é"] },
    ];
    const results = [];
    for (const storage of [
      createStorage({ driver: storeDriver({ store: newStore() }) }),
      createStorage(),
    ]) {
      await storage.setItems(values.map((value, index) => ({ key: `a/${index}`, value })));
      await storage.setItem("ab", 1);
      await storage.removeItem("a:0");
      const keys = ["missing", ...values.map((_, index) => `a:${index}`)];
      results.push([
        await Promise.all(keys.map((key) => storage.getItem(key))),
        await Promise.all(keys.map((key) => storage.hasItem(key))),
        await storage.getItems(keys),
        await storage.getKeys("a"),
        await storage.getKeys("", { maxDepth: 0 }),
      ]);
    }
    expect(results[0]).toEqual(results[1]);
    expect(results[0]?.[0]).toContainEqual({ a: ["é"] });
  });

  it("rejects a condition that it would ignore", async ({ expect }) => {
    const storage = createStorage({ driver: storeDriver({ store: newStore() }) });
    const options = { ifUnchanged: null };
    await expect(storage.setItem("a", 1, options)).rejects.toThrow("no option ifUnchanged");
    await expect(storage.removeItem("a", options)).rejects.toThrow("no option ifUnchanged");
  });

  it("takes the configuration of a Nitro mount, but no base, which it would ignore", ({
    expect,
  }) => {
    const mount = { driver: "./store-driver.ts", ttl: 60, store: newStore() };
    expect(storeDriver(mount).options.ttl).toBe(60);
    const withBase = { ...mount, base: "cache" };
    expect(() => storeDriver(withBase)).toThrow("no option base");
  });

  it("stores raw bytes, and rejects other raw values", async ({ expect }) => {
    const store = newStore();
    const storage = createStorage({ driver: storeDriver({ store }) });
    const bytes = Uint8Array.of(0, 255, 128);
    await storage.setItemRaw("logo", bytes);
    expect([await storage.getItemRaw("logo"), await store.get("logo")]).toEqual([bytes, bytes]);
    expect(await storage.getItemRaw("missing")).toBeNull();
    await expect(storage.setItemRaw("logo", new Map())).rejects.toThrow("Use setItem");
  });

  it("expires items after their own ttl or the default one", async ({ expect }) => {
    const storage = createStorage({ driver: storeDriver({ store: newStore(), ttl: 3_600 }) });
    await storage.setItem("default", "abc");
    await storage.setItem("forever", "abc", { ttl: 0 });
    await storage.setItem("brief", "abc", { ttl: 0.001 });
    expect(Math.ceil(Number((await storage.getMeta("default")).ttl) / 60)).toBe(60);
    expect(await storage.getMeta("forever")).toEqual({ size: 3 });
    await expect.poll(() => storage.getKeys()).toEqual(["default", "forever"]);
  });

  it("expires items by the options of Workers KV", async ({ expect }) => {
    const storage = createStorage({ driver: storeDriver({ store: newStore(), ttl: 86_400 }) });
    const inHours = (hours: number) => Math.floor(Date.now() / 1_000) + hours * 3_600;
    const options = [
      { expirationTtl: 3_600 },
      { expiration: inHours(2) },
      { expirationTtl: 3 * 3_600, ttl: 60, expiration: inHours(9) },
      { ttl: 4 * 3_600, expiration: inHours(9) },
    ];
    await storage.setItems(options.map((options, at) => ({ key: `${at}`, value: 1, options })));
    await storage.setItemRaw("4", "1", { expirationTtl: 5 * 3_600 });
    const metas = await Promise.all([..."01234"].map((key) => storage.getMeta(key)));
    expect(metas.map(({ ttl }) => Math.round(Number(ttl) / 3_600))).toEqual([1, 2, 3, 4, 5]);
    await storage.setItem("0", 1, { expiration: 1 });
    await expect.poll(() => storage.hasItem("0")).toBe(false);
  });

  it("names the key of a value that is too large", async ({ expect }) => {
    const storage = createStorage({ driver: storeDriver({ store: newStore() }) });
    const items = [{ key: "catalog", value: "x".repeat(300_000) }];
    await expect(storage.setItems(items)).rejects.toThrow('The key is "catalog".');
  });

  it("lists and clears more than one page, in the store that its function returns", async ({
    expect,
  }) => {
    const [first, second] = [newStore(), newStore()];
    let current = first;
    const storage = createStorage().mount("data", storeDriver({ store: () => current }));
    await storage.setItem("data:kept", { a: 1 });
    current = second;
    await storage.setItem("data:one", 1);
    await second.batch(
      Array.from({ length: 1_000 }, (_, n) => ({ put: { key: `${n}`, value: n } })),
    );
    expect(await storage.getKeys("data")).toHaveLength(1_001);
    await storage.clear("data");
    expect([await storage.getKeys(), await first.get("kept")]).toEqual([[], { a: 1 }]);
  });
});

it("the unstorage driver takes other drivers' options, but no guard or expiry that it would ignore", async ({
  expect,
}) => {
  const store = TRANSPORTS["in a Worker"]().store(newName());
  const storage = createStorage({ driver: storeDriver({ store }) });
  for (const options of [
    { ttlMs: 60_000 },
    { expiration: Date.now() },
    { nx: true },
    { ifVersion: undefined },
  ])
    await expect(storage.setItem("a", 1, options)).rejects.toThrow(Object.keys(options)[0]);
  expect(await storage.getKeys()).toEqual([]);
  await storage.setItem("a", 1, { ttl: 60, maxAge: 60, headers: {}, access: "public" });
  expect(await storage.getItem("a", { type: "text" })).toBe(1);
  await storage.removeItem("a", { removeMeta: true });
  expect(await storage.getKeys()).toEqual([]);
});
