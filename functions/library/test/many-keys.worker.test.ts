import { describe, expectTypeOf, it } from "vitest";
import type { Kv, Store, Values } from "../index.ts";
import { all, newName, TRANSPORTS } from "./transports.ts";

describe.for(Object.entries(TRANSPORTS))("many keys %s", ([, transport]) => {
  it("getMany takes any number of keys, also none", async ({ expect }) => {
    const store = transport().store<number>(newName());
    const numbers = Array.from({ length: 550 }, (_, at) => at);
    await store.batch(numbers.map((value) => ({ put: { key: `ä/${value}`, value } })));
    const keys = ["missing", ...numbers.map((value) => `ä/${value}`), "ä/0"];
    expect(await store.getMany(keys)).toEqual([null, ...numbers, 0]);
    expect(await store.getMany([])).toEqual([]);
    await expect(store.getMany("ä/0" as never)).rejects.toMatchObject({ status: 400 });
  });

  it("getMany returns values that do not fit into one response", async ({ expect }) => {
    const store = transport().store<string>(newName());
    const keys = [..."abcdefghijklmn"];
    for (const key of keys) await store.set(key, key.repeat(250_000));
    const values = await store.getMany(keys);
    expect(values.map((value) => value?.slice(249_999))).toEqual(keys);
  });

  it("list gives a page when awaited, and all entries when iterated", async ({ expect }) => {
    const store = transport().store<string>(newName());
    await store.batch(
      ["a", "b1", "b2", "b3", "c"].map((key) => ({ put: { key, value: `${key}€` } })),
    );
    const keysOf = async (options: Parameters<Store["list"]>[0]) =>
      (await all(store.list({ limit: 1, ...options }))).map(({ key }) => key);
    const first = await store.list({ prefix: "b", limit: 2 });
    const version = expect.any(String);
    expect(first.items).toEqual([
      { key: "b1", value: "b1€", version },
      { key: "b2", value: "b2€", version },
    ]);
    expect(await keysOf({ prefix: "b", cursor: `${first.cursor}` })).toEqual(["b3"]);
    expect(await keysOf({ start: "b2", end: "c" })).toEqual(["b2", "b3"]);
    expect(await keysOf({ start: "b2", end: "c", reverse: true })).toEqual(["b3", "b2"]);
  });

  it("list rejects an order where the store has none", async ({ expect }) => {
    // @ts-expect-error: only `kv.store` has `reverse`
    await expect(transport().ring.list({ reverse: true })).rejects.toMatchObject({
      code: "usage_error",
    });
  });
});

it("values have the type of their store, or of the call", () => {
  interface Profile {
    name: string;
    seenAt: Date;
  }
  type Read = { name: string; seenAt: string };
  // Only type-checked, never run.
  const use = async (kv: Kv) => {
    const profiles = kv.store<Profile>("profiles");
    expectTypeOf(await profiles.get("a")).toEqualTypeOf<Read | null>();
    expectTypeOf(await profiles.getMany([])).toEqualTypeOf<(Read | null)[]>();
    expectTypeOf((await profiles.list()).items[0]?.value).toEqualTypeOf<Read | undefined>();
    expectTypeOf(
      await profiles.update("a", (old) => ({ seenAt: "", ...old, name: "A" })),
    ).toExtend<Read>();
    await profiles.set("a", { name: "A", seenAt: new Date() });
    // @ts-expect-error: not a profile
    await profiles.set("a", { name: 1 });
    // @ts-expect-error: not a profile
    await profiles.batch([{ put: { key: "a", value: 1 } }]);
    // @ts-expect-error: not a profile
    await profiles.update("a", () => 1);
    expectTypeOf(await kv.items.typed<Profile>().get("a")).toEqualTypeOf<Read | null>();
    expectTypeOf(await kv.shards.typed<number>().get("a", { read: "any" })).toEqualTypeOf<
      number | null
    >();
    await kv.ring
      .typed<number>()
      .watch("a", (value) => expectTypeOf(value).toEqualTypeOf<number | null>());
    expectTypeOf(await kv.store("any").get<Profile>("a")).toEqualTypeOf<Profile | null>();
    expectTypeOf(await kv.quorum.get("a")).toEqualTypeOf<unknown>();
    expectTypeOf(
      await kv.ring.update("a", (n: number | null) => (n ?? 0) + 1),
    ).toEqualTypeOf<number>();
    return [kv.ring, kv.shards, kv.store("any")] satisfies Values[];
  };
  expectTypeOf(use).toBeFunction();
});
