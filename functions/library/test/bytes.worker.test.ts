import { describe, expectTypeOf, it } from "vitest";
import type { JsonOf, Kv, Store, Values } from "../index.ts";
import { all, newName, TRANSPORTS } from "./transports.ts";

const BINARY = Uint8Array.of(0, 255, 128);
/** Bytes that could be mistaken for JSON. */
const DIGITS = Uint8Array.of(0x34, 0x32);
const KEY = "/bloom-sstable/stores/{store}/keys/{key}";

describe.for(Object.entries(TRANSPORTS))("bytes %s", ([, transport]) => {
  const kv = transport();

  it.for(
    Object.entries<Values>({
      store: kv.store(newName()),
      ring: kv.ring,
      quorum: kv.quorum,
      shards: kv.shards,
    }),
  )("come back from every read of %s", async ([, values], { expect }) => {
    const prefix = newName();
    const padded = Uint8Array.of(9, ...BINARY, 9);
    const cases = [
      [DIGITS, DIGITS],
      [BINARY.slice().buffer, BINARY],
      [padded.subarray(1, -1), BINARY],
      [new DataView(padded.buffer, 1, 3), BINARY],
      [new Uint8Array(), new Uint8Array()],
    ];
    const keys = cases.map((_, index) => prefix + index);
    const expected = cases.map(([, read]) => read);
    await Promise.all(cases.map(([written], index) => values.set(prefix + index, written)));
    const listed = (await all(values.list({ prefix }))).sort((a, b) => (a.key < b.key ? -1 : 1));
    for (const read of [
      await Promise.all(keys.map((key) => values.get(key))),
      await values.getMany(keys),
      listed.map(({ value }) => value),
    ]) {
      expect(read).toStrictEqual(expected);
      // Callers pass `buffer` on, so it must contain only the value.
      expect(read.map((one) => Object(one).buffer.byteLength)).toEqual([2, 3, 3, 3, 0]);
    }
    await values.update<Uint8Array>(`${prefix}0`, (old) => old?.toReversed() ?? DIGITS);
    expect(await values.get(`${prefix}0`)).toStrictEqual(DIGITS.toReversed());
  });

  it("are written by a batch and delivered by watch", async ({ expect }) => {
    const store = kv.store(newName());
    await store.batch([{ put: { key: "a", value: DIGITS } }, { put: { key: "b", value: 42 } }]);
    expect(await store.getMany(["a", "b"])).toStrictEqual([DIGITS, 42]);

    const [key, stop, seen] = [`watched:${newName()}`, new AbortController(), [] as unknown[]];
    await kv.shards.set(key, DIGITS);
    await kv.shards.watch(key, (value) => seen.push(value) && stop.abort(), {
      signal: stop.signal,
    });
    expect(seen).toStrictEqual([DIGITS]);
  });

  it("are copied when the call starts, and can fill 256 KiB", async ({ expect }) => {
    const store = kv.store<Uint8Array>(newName());
    const buffer = new Uint8Array(262_144).fill(255);
    const written = store.set("a", buffer);
    buffer.fill(0);
    await written;
    expect((await store.get("a"))?.filter((byte) => byte === 255).length).toBe(262_144);
    await expect(store.set("a", new Uint8Array(262_145))).rejects.toThrow("at most 262144 bytes");
  });

  it("are the bytes of the HTTP API, whose untyped JSON and text stay readable", async ({
    expect,
  }) => {
    const name = newName();
    const store = kv.store(name);
    await store.set("ours", BINARY);
    const { data } = await kv.request(`GET ${KEY}`, { path: { store: name, key: "ours" } });
    expect(new Uint8Array((await data?.arrayBuffer()) ?? [])).toEqual(BINARY);

    const bodies = { binary: BINARY, json: DIGITS, text: new TextEncoder().encode("é") };
    for (const [key, body] of Object.entries(bodies)) {
      await kv.request(`PUT ${KEY}`, { path: { store: name, key }, body });
    }
    expect(await store.getMany(Object.keys(bodies))).toStrictEqual([BINARY, 42, "é"]);
  });
});

it("values have the type Uint8Array only in a store of bytes", () => {
  // Only type-checked, never run.
  const use = async <Stored>(kv: Kv, generic: Store<Stored>) => {
    const files = kv.store<Uint8Array>("files");
    const file: Uint8Array | null = await files.get("a");
    const response = new Response(await files.get("a"));
    await files.update("a", (old) => old?.slice(1) ?? new Uint8Array());
    expectTypeOf((await files.list()).items[0]?.value).toExtend<Uint8Array | undefined>();
    const read = await generic.get("a");
    await generic.get<JsonOf<Stored>>("a");
    await generic.getMany<JsonOf<Stored>>(["a"]);
    await generic.entry<JsonOf<Stored>>("a");
    await generic.list<JsonOf<Stored>>();
    await kv.ring.typed<Stored>().list<JsonOf<Stored>>();
    await kv.ring.typed<Stored>().watch<JsonOf<Stored>>("a", () => {});
    return [file, response, read satisfies JsonOf<Stored> | null];
  };
  expectTypeOf(use).toBeFunction();
});

describe.for(Object.entries(TRANSPORTS))("a long ID in an item %s", ([, transport]) => {
  it("keeps its digits through updates that share a write", async ({ expect }) => {
    const [kv, id] = [transport(), newName()];
    const owner = "76561198000000001";
    await kv.items.set(id, { owner: Object(JSON).rawJSON(owner) });
    const add = (field: string) => kv.items.update<object>(id, (old) => ({ ...old, [field]: 1 }));
    await Promise.all([add("a"), add("b")]);
    const { response } = await kv.request("GET /cache-aside/items/{id}", { path: { id } });
    expect(await response?.text()).toBe(`{"owner":${owner},"a":1,"b":1}`);
  });
});
