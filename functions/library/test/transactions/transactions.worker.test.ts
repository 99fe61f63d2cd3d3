/** @module What a transaction reads, writes and requests. Its races are ordered by writing from inside its function. */
import { env } from "cloudflare:workers";
import { describe, expect, it } from "vitest";
import { patterns, type Transaction } from "../../index.ts";
import { intercepted, newName, TRANSPORTS } from "../transports.ts";

const HOUR_MS = 3_600_000;
const KEY_ROUTE = "/bloom-sstable/stores/{store}/keys/{key}";

describe.for(Object.entries(TRANSPORTS))("%s", ([, transport]) => {
  const kv = transport();

  /** `db` records its requests to the Durable Object, and `other` is another caller of the same store. */
  function open(name = newName()) {
    const requests: string[] = [];
    const recording = intercepted((method, send) => {
      requests.push(method);
      return send(method);
    });
    return { name, db: transport(recording).store(name), other: kv.store(name), requests };
  }

  it.for<[what: string, requests: string[], work: (tx: Transaction) => unknown]>([
    ["does nothing", [], () => {}],
    ["only reads", ["mget"], (tx) => tx.getMany(["a", "b"])],
    ["only writes", ["applyBatch"], (tx) => [tx.set("a", 1), tx.increment("b")]],
    ["reads once", ["mget", "applyBatch"], async (tx) => tx.set("a", await tx.get("b"))],
    ["reads in parallel", ["mget"], (tx) => Promise.all([tx.get("a"), tx.getMany(["b", "c"])])],
    ["reads twice", ["mget", "mget"], async (tx) => [await tx.get("a"), await tx.get("b")]],
    ["reads a key again", ["mget"], async (tx) => [await tx.get("a"), await tx.get("a")]],
    ["reads its write", ["applyBatch"], (tx) => Promise.all([tx.set("a", 1), tx.get("a")])],
  ])("a transaction that %s requests %j", async ([, expected, work]) => {
    const { db, requests } = open();
    await db.transaction(work);
    expect(requests).toEqual(expected);
  });

  it("sees its own writes, as copies", async () => {
    const { db } = open();
    await db.batch([{ put: { key: "gone", value: 1 } }, { put: { key: "n", value: 10 } }]);
    const seen = await db.transaction(async (tx) => {
      const [list, bytes] = [[1], Uint8Array.of(0, 255)];
      const before = tx.get("list");
      tx.set("list", list);
      tx.set("bytes", bytes);
      tx.delete("gone");
      tx.increment("n", { by: 5 });
      tx.increment("n", { by: -2 });
      list.push(2);
      bytes.fill(7);
      (await tx.get<number[]>("list"))?.push(3);
      return [await before, ...(await tx.getMany(["list", "bytes", "gone", "n"]))];
    });
    const expected = [[1], Uint8Array.of(0, 255), null, 13];
    expect(seen).toEqual([null, ...expected]);
    expect(await db.getMany(["list", "bytes", "gone", "n"])).toEqual(expected);
    expect(await db.transaction((tx) => tx.get("bytes"))).toEqual(Uint8Array.of(0, 255));
  });

  it("applies nothing if the function throws, or a counter crosses a bound", async () => {
    const { db } = open();
    const failure = new RangeError("No");
    const throwing = db.transaction((tx) => {
      tx.set("a", 1);
      throw failure;
    });
    await expect(throwing).rejects.toBe(failure);
    const error = await db
      .transaction((tx) => {
        tx.set("a", 1);
        tx.increment("n", { by: 2, max: 2 });
        tx.increment("n");
      })
      .catch((thrown) => thrown);
    expect(error).toMatchObject({ code: "out_of_range", problem: { key: "n" } });
    expect([error.idempotencyKey, error.problem.idempotencyKey]).toEqual([undefined, undefined]);
    expect(await db.getMany(["a", "n"])).toEqual([null, null]);
  });

  it.for([
    ["changed", 1, 2],
    ["created", null, 2],
    ["deleted", 1, null],
  ] as const)("runs again if a key that it read was %s", async ([, before, after]) => {
    for (const target of ["read", "other"]) {
      const { db, other } = open();
      if (before) await other.set("read", before);
      const seen: unknown[] = [];
      await db.transaction(async (tx) => {
        seen.push(await tx.get("read"));
        if (seen.length === 1) await (after ? other.set("read", after) : other.delete("read"));
        tx.set(target, seen);
      });
      expect(await other.get(target)).toEqual([before, after]);
    }
  });

  it("commits if a missing key is missing again, or a counter that it did not read has changed", async () => {
    const { db, other, requests } = open();
    await db.transaction(async (tx) => {
      await tx.get("a");
      await other.set("a", 1);
      await other.delete("a");
      tx.increment("n");
      await other.increment("n");
    });
    expect([requests, await other.get("n")]).toEqual([["mget", "applyBatch"], 2]);
  });

  it.for<[what: string, onRestart: () => unknown]>([
    ["returns", () => "fallback"],
    ["throws another error", () => Promise.reject(new RangeError("Wrapped"))],
  ])(
    "never shows two states, even to a function that catches the restart and %s",
    async ([, onRestart]) => {
      const { db, other } = open();
      let runs = 0;
      const seen = await db.transaction(async (tx) => {
        runs += 1;
        const a = await tx.get("a");
        if (runs === 1) await other.batch(["a", "b"].map((key) => ({ put: { key, value: 1 } })));
        // The first run never awaits `c`, which must not be reported as an unhandled rejection.
        const [b, c] = [tx.get("b"), tx.get("c")];
        try {
          return [a, await b, await c];
        } catch {
          tx.set("fallback", true);
          return await onRestart();
        }
      });
      expect([seen, runs, await other.get("fallback")]).toEqual([[1, 1, null], 2, null]);
    },
  );

  it("keeps the expiry of a key that it read, unless it deletes the key or passes ttlMs", async () => {
    const { db } = open();
    const keys = ["read", "readLater", "unread", "deleted", "renewed"];
    await db.batch(keys.map((key) => ({ put: { key, value: 1, ttlMs: HOUR_MS } })));
    await db.transaction(async (tx) => {
      await tx.getMany(["read", "deleted", "renewed"]);
      const pending = tx.get("readLater");
      tx.delete("deleted");
      tx.set("renewed", 2, { ttlMs: 2 * HOUR_MS });
      for (const key of keys) tx.set(key, 3);
      tx.increment("window", { ttlMs: HOUR_MS });
      tx.increment("window", { ttlMs: 2 * HOUR_MS });
      await pending;
    });
    const entries = await Promise.all([...keys, "window"].map((key) => db.entry(key)));
    const hours = entries.map((entry) => Math.round((entry?.expiresInMs ?? 0) / HOUR_MS));
    expect(hours).toEqual([1, 1, 0, 0, 2, 1]);
  });

  it("does not revive a key that expires before the commit", async () => {
    const { db, other } = open();
    const seen: unknown[] = [];
    // On a stalled machine, the key can expire before it is read.
    while (seen[0] !== "held") {
      seen.length = 0;
      await other.set("a", "held", { ttlMs: 300 });
      await db.transaction(async (tx) => {
        seen.push(await tx.get("a"));
        await expect.poll(() => other.get("a")).toBeNull();
        if (seen.at(-1)) tx.set("a", "paid", { ttlMs: HOUR_MS });
      });
    }
    expect([seen, await other.get("a")]).toEqual([["held", null], null]);
  });

  it("does not write to a store that was destroyed after its read", async () => {
    const { db, other } = open();
    await other.set("a", 1);
    const work = async (tx: Transaction) => {
      if (await tx.get("a")) await other.destroy();
      tx.set("b", 1);
    };
    await expect(db.transaction(work)).rejects.toMatchObject({ code: "store_destroyed" });
    expect(await other.get("b")).toBeNull();
  });

  it("takes any key and store name", async () => {
    const { db, other } = open(`Bücher / ${newName()}`);
    const keys = ["a/b?c#d", "%2F", "__proto__", "名前 😀", 7 as never];
    for (const _ of [1, 2]) {
      await db.transaction(async (tx) => {
        for (const key of keys) tx.set(key, Number(await tx.get(key)) + 1);
      });
    }
    expect(await Promise.all(keys.map((key) => other.get(key)))).toEqual([2, 2, 2, 2, 2]);
  });

  it("keeps the digits of long IDs, also in another key, or else throws", async () => {
    const { name, db } = open();
    const at = (key: string) => ({ path: { store: name, key } });
    const json = (last: number, n: number) => `{"id":123456789012345678${last},"n":${n}}`;
    const headers = { "Content-Type": "application/json" };
    await kv.request(`PUT ${KEY_ROUTE}`, { ...at("a"), headers, body: json(1, 0) });
    await kv.request(`PUT ${KEY_ROUTE}`, { ...at("b"), headers, body: json(2, 0) });
    await db.transaction(async (tx) => {
      for (const key of ["a", "b"]) tx.set(key, { ...(await tx.get<object>(key)), n: 1 });
    });
    await db.transaction(async (tx) => tx.set("copy", await tx.get("a")));
    const texts = ["a", "b", "copy"].map(async (key) =>
      (await kv.request(`GET ${KEY_ROUTE}`, at(key))).data?.text(),
    );
    expect(await Promise.all(texts)).toEqual([json(1, 1), json(2, 1), json(1, 1)]);
    const nested = db.transaction(async (tx) => tx.set("c", { order: await tx.get("a") }));
    await expect(nested).rejects.toThrow(/^A transaction would write .* rounded copy/);
  });

  it("does not replace JSON that it got as text with an object", async () => {
    const { name, db } = open();
    const input = { path: { store: name, key: "a" }, headers: { "Content-Type": "text/plain" } };
    await kv.request(`PUT ${KEY_ROUTE}`, { ...input, body: '{"n":1}' });
    const change = db.transaction(async (tx) => tx.set("a", { ...(await tx.get<object>("a")) }));
    await expect(change).rejects.toThrow("was not parsed");
  });

  it("is fenced by `held`", async () => {
    const { name, db } = open();
    const add = async (tx: Transaction) => tx.set("n", Number(await tx.get("n")) + 1);
    const earlier = await kv.lock(name, (held) => held);
    await kv.lock(name, (held) => db.transaction(add, { held }));
    const stale = db.transaction(add, { held: earlier });
    await expect(stale).rejects.toMatchObject({ code: "stale_fence" });
    expect(await db.get("n")).toBe(1);
  });

  it("neither starts nor commits once it is aborted", async () => {
    const { db, requests } = open();
    const stop = new AbortController();
    let runs = 0;
    const work = (tx: Transaction) => {
      runs += 1;
      tx.set("a", 1);
      stop.abort("left");
    };
    for (const _ of [1, 2])
      await expect(db.transaction(work, { signal: stop.signal })).rejects.toBe("left");
    expect([runs, requests]).toEqual([1, []]);
  });

  it("stays in its tenant", async () => {
    const { name, db } = open();
    await db.transaction((tx) => tx.set("a", 1));
    const foreign = patterns(env, { tenant: "other", deadlineMs: 30_000 }).store(name);
    await foreign.transaction(async (tx) => tx.set("a", [await tx.get("a")]));
    expect([await db.get("a"), await foreign.get("a")]).toEqual([1, [null]]);
  });

  const numbered = (length: number) => Array.from({ length }, (_, index) => `k${index}`);
  const MESSAGE = { topic: "a", payload: 1 };
  const SECONDS = 1_800_000_000;

  it.for<[detail: string, work: (tx: Transaction) => unknown]>([
    ["read at most 100 keys", (tx) => tx.getMany(numbered(101))],
    ["at most 1,000 keys", (tx) => numbered(1_001).map((key) => tx.delete(key))],
    ["at most 100 messages", (tx) => numbered(101).map(() => tx.send(MESSAGE))],
    ["must also write a key", (tx) => tx.send(MESSAGE)],
    ["both increment a key and set", (tx) => [tx.set("a", 1), tx.increment("a")]],
    ["both increment a key and set", (tx) => [tx.increment("a"), tx.delete("a")]],
    ["must be numbers", (tx) => tx.increment("a", { by: true as never })],
    ["got by: undefined", (tx) => tx.increment("a", { by: undefined as never })],
    ["tx.set has no option ifAbsent", (tx) => tx.set("a", 1, { ifAbsent: true } as never)],
    ["tx.get: a key", (tx) => tx.get(undefined as never)],
    ["tx.get: the key must be 1 to", (tx) => tx.get("k".repeat(513))],
    ["tx.set: value must be at most", (tx) => tx.set("a", "v".repeat(300_000))],
    ["cannot hold this Map", (tx) => tx.set("a", new Map())],
    ["cannot hold undefined", (tx) => tx.send({ ...MESSAGE, payload: undefined })],
    ["not in seconds", (tx) => tx.set("a", 1, { timer: { topic: "a", at: SECONDS } })],
    [
      "ttlMs ends too soon",
      (tx) => tx.set("a", 1, { ttlMs: 60_000, timer: { topic: "a", at: Date.now() + 60_000 } }),
    ],
    ["in whole", (tx) => tx.set("a", 1, { timer: { topic: "a", at: Date.now() + 0.5 } })],
    ["not in seconds", (tx) => tx.send({ ...MESSAGE, deliverAt: new Date(SECONDS) })],
  ])("throws %j before anything reaches the store", async ([detail, work]) => {
    const { db, requests } = open();
    await expect(db.transaction(work)).rejects.toThrow(detail);
    expect(requests).toEqual([]);
  });

  it("throws for a pending read, and for a call after the function has returned", async () => {
    const { db } = open();
    const forgetful = db.transaction((tx) => {
      if (tx.get("a") !== null) tx.set("b", 1);
    });
    await expect(forgetful).rejects.toThrow(/usage_error: .* before one of its reads/);
    const ended = await db.transaction((tx) => tx);
    expect(() => ended.set("b", 1)).toThrow(/usage_error: tx.set was called after/);
    expect(await db.get("b")).toBeNull();
  });

  it("throws rather than take a value that did not fit for a missing one", async () => {
    const { db } = open();
    const keys = numbered(14);
    await Promise.all(keys.map((key) => db.set(key, new Uint8Array(250_000))));
    await expect(db.transaction((tx) => tx.getMany(keys))).rejects.toThrow("3 MiB at once");
    const inHalves = await db.transaction(async (tx) => {
      await tx.getMany(keys.slice(7));
      return await tx.getMany<Uint8Array>(keys);
    });
    expect(inHalves.map((bytes) => bytes?.length)).toEqual(keys.map(() => 250_000));
  });
});
