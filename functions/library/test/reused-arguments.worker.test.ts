/** @module A call uses its arguments as they were when it was made, even if the caller changes them before it ends. */
import { describe, expect, it, vi } from "vitest";
import { kvNamespace } from "../../adapters/kv-namespace/index.ts";
import type { Kv, Values } from "../index.ts";
import { all, BOARD, clientOf, GROUP, newName, TRANSPORTS } from "./transports.ts";

type Value = { to: string };

/** Starts a write, and returns a function that reads what it stored. */
type Write = (kv: Kv, name: string, value: Value) => [Promise<unknown>, () => Promise<unknown>];

const TOPIC = { retentionMs: 3_600_000 };

const set =
  (open: (kv: Kv, name: string) => Values): Write =>
  (kv, name, value) => {
    const [values, key] = [open(kv, name), newName()];
    return [values.set(key, value), () => values.get(key)];
  };

const firstPayload = (kv: Kv, name: string) => async () =>
  (await all(kv.topic(name, TOPIC).retained()))[0]?.payload;

const firstMetadata = (kv: Kv, name: string) => async () =>
  (await kv.leaderboard(name).top()).entries[0]?.metadata;

/** Each name is new, so each definition is used for the first time. */
const WRITES: Record<string, Write> = {
  "store.set": set((kv, name) => kv.store(name)),
  "ring.set": set((kv) => kv.ring),
  "quorum.set": set((kv) => kv.quorum),
  "shards.set": set((kv) => kv.shards),
  "items.set": set((kv) => kv.items),
  batch: (kv, name, value) => [
    kv.store(name).batch([{ put: { key: "a", value } }]),
    () => kv.store(name).get("a"),
  ],
  "the row of a batch that sends": (kv, name, value) => [
    kv.store(name).batch([{ put: { key: "a", value } }], { send: [{ topic: name, payload: 1 }] }),
    () => kv.store(name).get("a"),
  ],
  "the message of a batch": (kv, name, value) => [
    kv.store(name).batch([{ put: { key: "a", value: 1 } }], {
      send: [
        { topic: `${name} other`, payload: 1 },
        { topic: name, payload: value },
      ],
    }),
    firstPayload(kv, name),
  ],
  send: (kv, name, value) => [kv.topic(name).send(value), firstPayload(kv, name)],
  "send with a definition": (kv, name, value) => [
    kv.topic(name, TOPIC).send(value),
    firstPayload(kv, name),
  ],
  sendAll: (kv, name, payload) => [
    kv.topic(name, TOPIC).sendAll([{ payload }]),
    firstPayload(kv, name),
  ],
  submit: (kv, name, metadata) => [
    kv.leaderboard(name, BOARD).submit("a", 1, { metadata }),
    firstMetadata(kv, name),
  ],
  submitAll: (kv, name, metadata) => [
    kv.leaderboard(name, BOARD).submitAll([{ member: "a", score: 1, metadata }]),
    firstMetadata(kv, name),
  ],
  request: (kv, _, body) => {
    const id = newName();
    return [
      kv.request("PUT /cache-aside/items/{id}", { path: { id }, body }),
      () => kv.items.get(id),
    ];
  },
  "the metadata of a stream in kvNamespace": (kv, name, metadata) => {
    const namespace = kvNamespace(kv.store(name));
    return [
      namespace.put("a", new Blob(["text"]).stream(), { metadata }),
      async () => (await namespace.getWithMetadata("a")).metadata,
    ];
  },
};

interface NameListing {
  create(kv: Kv, name: string): Promise<unknown>;
  list(kv: Kv, options: { prefix: string }): AsyncIterable<{ name: string | null }>;
}

const NAME_LISTINGS: Record<string, NameListing> = {
  stores: {
    create: (kv, name) => kv.store(name).set("a", 1),
    list: (kv, options) => kv.stores(options),
  },
  topics: {
    create: (kv, name) => kv.topic(name).send(1),
    list: (kv, options) => kv.topics(options),
  },
  leaderboards: {
    create: (kv, name) => kv.leaderboard(name, BOARD).submit("a", 1),
    list: (kv, options) => kv.leaderboards(options),
  },
};

const NAMES = {
  plain: newName,
  escaped: () => `${newName()}/é`,
  hashed: () => newName().padEnd(200, "/"),
};

describe.for(Object.entries(TRANSPORTS))("%s", ([, connect]) => {
  describe.for(Object.entries(NAMES))("with a name that is %s", ([, createName]) => {
    it.for(Object.entries(WRITES))("%s is serialized once, at the call", async ([, write]) => {
      const value = { to: "ann", toJSON: vi.fn((): Value => ({ to: value.to })) };
      const [written, read] = write(connect(), createName(), value);
      value.to = "bob";
      await written;
      await expect.poll(read).toBeDefined();
      expect(await read()).toEqual({ to: "ann" });
      expect(value.toJSON).toHaveBeenCalledOnce();
    });

    it("setMetadata stores what it was given", async () => {
      const [kv, name, metadata] = [connect(), createName(), { to: "ann" }];
      await kv.leaderboard(name, BOARD).submit("a", 1);
      const written = kv.leaderboard(name, { ...BOARD, revision: 2 }).setMetadata("a", metadata);
      metadata.to = "bob";
      await written;
      expect(await firstMetadata(kv, name)()).toEqual({ to: "ann" });
    });

    it("a board gets the definition that it was given", async () => {
      const [kv, windows] = [connect(), ["daily" as const]];
      const board = kv.leaderboard(createName(), { ...BOARD, windows });
      const written = board.submit("a", 1);
      windows.pop();
      await written;
      expect(await board.rank("a", { window: "daily" })).toMatchObject({ rank: 1 });
    });

    it("batches and updates keep their idempotency keys", async () => {
      const [kv, name, options] = [
        connect(),
        createName(),
        { idempotencyKey: "", deadlineMs: 30_000 },
      ];
      const store = kv.store<number>(name);
      const sending = { ...options, send: [{ topic: name, payload: 1 }] };
      const writes = ["a", "b"].flatMap((key) => {
        sending.idempotencyKey = `batch-${key}`;
        options.idempotencyKey = `kv-minute-${key}`;
        return [
          store.batch([], Object.assign(sending, { increments: [{ key }] })),
          store.update("count", (count) => (count ?? 0) + 1, options),
        ];
      });
      await Promise.all(writes);
      expect(await store.getMany(["a", "b", "count"])).toEqual([1, 1, 2]);
    });

    it("a list of keys, locks or dead letters is read at the call", async () => {
      const [kv, name] = [connect(), createName()];
      const withList = <Result>(first: string, call: (list: string[]) => Result) => {
        const list = [first];
        const result = call(list);
        list[0] = "";
        return result;
      };
      await kv.store(name).set("a", 1);
      expect(await withList("a", (keys) => kv.store(name).getMany(keys))).toEqual([1]);
      expect(await withList(name, (names) => kv.lock(names, () => "held"))).toBe("held");
      const { id } = await kv.topic(name, TOPIC).send(1);
      for (const definition of [{}, GROUP]) {
        const group = kv.topic(name).group(newName(), definition);
        expect(await withList(id, (ids) => group.discard({ ids }))).toEqual({ discarded: 0 });
      }
    });
  });

  it.for(Object.entries(NAME_LISTINGS))(
    "%s keeps its prefix on later pages",
    async ([, listing]) => {
      const [kv, prefix] = [connect(), newName()];
      const names = [`${prefix}-a`, `${prefix}-b`];
      for (const name of names) await listing.create(kv, name);
      const options = { prefix, limit: 1 };
      const pages = listing.list(kv, options);
      options.prefix = newName();
      expect(new Set((await all(pages)).map(({ name }) => name))).toEqual(new Set(names));
      await expect(listing.list(kv, { prefix: {} as never })).rejects.toThrow("prefix must be");
    },
  );

  it("retained keeps its start on later pages", async () => {
    const topic = connect().topic(newName(), { ...TOPIC, partitions: 2 });
    await topic.sendAll([1, 2, 3, 4].map((payload) => ({ payload, key: `${payload}` })));
    const since = new Date(Date.now() - 60_000);
    const pages = topic.retained({ since, limit: 1 });
    since.setTime(Number.NaN);
    expect(await all(pages)).toHaveLength(4);
  });

  it.for(["update", "cached"])(
    "%s serializes a synchronous result once, at once",
    async (method) => {
      const kv = connect();
      const [store, id] = [kv.store(newName()), newName()];
      const value = { to: "ann", toJSON: vi.fn((): Value => ({ to: value.to })) };
      const compute = () => {
        // The earliest moment at which another call's callback can run.
        queueMicrotask(() => Object.assign(value, { to: "bob" }));
        return value;
      };
      await (method === "update" ? store.update(id, compute) : kv.cached(id, compute));
      const stored = method === "update" ? store.get(id) : kv.cached(id, () => "not cached");
      expect(await stored).toEqual({ to: "ann" });
      expect(value.toJSON).toHaveBeenCalledOnce();
    },
  );

  it("kv.request returns an error for an input that it cannot read", async () => {
    const pending = connect().request("GET /line-streams/topics", null as never);
    expect((await pending).error?.code).toBe("usage_error");
  });
});

it("a retry of kv.request sends the bytes that the call was given", async () => {
  const [store, body] = [newName(), new TextEncoder().encode("1")];
  let requests = 0;
  const kv = clientOf(undefined, (deliver) => (url, init) => {
    requests += 1;
    return requests === 1 ? Promise.reject(new TypeError("fetch failed")) : deliver(url, init);
  });
  const path = { store, key: "a" };
  const written = kv.request("PUT /bloom-sstable/stores/{store}/keys/{key}", { path, body });
  body.fill("2".charCodeAt(0));
  expect((await written).error).toBeUndefined();
  expect(requests).toBeGreaterThan(1);
  expect(await kv.store(store).get("a")).toBe(1);
});
