/** @module `ifUnchanged`, a batch's `checks`, and the mistakes with conditions, values and keys that would lose data. */
import { describe, it } from "vitest";
import type { BatchKey, BatchOperation, KvError, Values } from "../index.ts";
import { BOARD, newName, POLICY, TRANSPORTS } from "./transports.ts";

const FAILED = "precondition_failed";
/** Not ASCII, because the store converts keys to bytes. */
const USER = "zoë";
const NULL = null as never;

const outcome = (call: Promise<unknown>) =>
  call.then(
    () => "ok",
    ({ code }: KvError) => code,
  );
const put = (key: string, fields: object = {}) => ({ put: { key, value: 1, ...fields } });

describe.for(Object.entries(TRANSPORTS))("%s", ([, transport]) => {
  const kv = transport();
  const { items, ring, quorum, shards } = kv;
  const keyspaces = { store: kv.store(newName()), items, ring, quorum, shards };

  describe.for(Object.entries<Values<object>>(keyspaces))("%s", ([, values]) => {
    it("writes only if the key is unchanged, or still missing", async ({ expect }) => {
      const key = newName();
      await values.delete(key, { ifUnchanged: null });
      for (const value of [null, 2]) {
        const options = { ifUnchanged: await values.entry(key) };
        await values.set(key, value, options);
        expect(await outcome(values.set(key, 9, options))).toBe(FAILED);
        expect(await outcome(values.delete(key, options))).toBe(FAILED);
      }
      for await (const entry of values.list({ prefix: key, limit: 1_000 })) {
        await values.delete(key, { ifUnchanged: entry });
      }
      await values.set(key, 3, { ifUnchanged: null });
    });

    it("names the key of a failed condition, but not in the message", async ({ expect }) => {
      const name = newName();
      const key = values === items ? name : `${name}:${USER} 100%/a`;
      const conflict = {
        code: FAILED,
        problem: { key },
        message: expect.not.stringContaining(name),
      };
      await expect(values.set(key, 1, { ifVersion: "*" })).rejects.toMatchObject(conflict);
      await values.set(key, 1);
      await expect(values.set(key, 2, { ifAbsent: true })).rejects.toMatchObject(conflict);
      await expect(values.delete(key, { ifUnchanged: null })).rejects.toMatchObject(conflict);
    });

    it("takes ifVersion * to mean that the key exists", async ({ expect }) => {
      const key = newName();
      const exists = { ifVersion: "*" };
      expect(await outcome(values.set(key, 1, exists))).toBe(FAILED);
      await values.set(key, 1);
      await values.set(key, 2, exists);
      expect(await outcome(values.set(key, 3, { ifUnchanged: { version: "*" } }))).toBe(FAILED);
      expect(await values.get(key)).toBe(2);
      await values.delete(key, exists);
      expect(await outcome(values.delete(key, exists))).toBe(FAILED);
    });

    it("keeps its value if an update returns NaN", async ({ expect }) => {
      const key = newName();
      const add = (amount: number) => values.update<number>(key, (sum) => (sum ?? 0) + amount);
      const [, failed] = await Promise.allSettled([5, Number.NaN, 2].map(add));
      expect(failed).toMatchObject({ reason: expect.any(TypeError) });
      expect(await values.get(key)).toBe(7);
    });
  });

  it("takes * as a wildcard in a batch's ifVersion, but not in ifUnchanged", async ({ expect }) => {
    const store = kv.store(newName());
    await store.set(USER, 0);
    const writeWith = async (guard: Omit<BatchKey, "key">) => [
      await outcome(store.batch([put(USER, guard)])),
      await outcome(store.batch([put("other")], { checks: [{ key: USER, ...guard }] })),
      await outcome(store.batch([{ delete: { key: USER, ...guard } }])),
    ];
    expect(await writeWith({ ifUnchanged: { version: "*" } })).toEqual([FAILED, FAILED, FAILED]);
    expect((await store.list()).items).toMatchObject([{ key: USER, value: 0 }]);
    expect(await writeWith({ ifVersion: "*" })).toEqual(["ok", "ok", "ok"]);
  });

  it("takes a null cursor for the first page, but no null bound", async ({ expect }) => {
    const store = kv.store(newName());
    const board = kv.leaderboard(newName(), BOARD);
    const options = { cursor: NULL };
    await board.submit("ann", 1);
    expect((await board.top(options)).entries).toHaveLength(1);
    expect(await outcome(kv.limiter({ ...POLICY, name: newName() }).limited(options))).toBe("ok");
    const { error } = await kv.request("GET /bloom-sstable/stores/{store}/keys", {
      path: { store: newName() },
      query: options,
    });
    expect(error).toBeUndefined();
    for (const name of ["start", "end"]) {
      await expect(store.list({ [name]: null })).rejects.toThrow(`got ${name}: null`);
    }
  });

  describe("a check", () => {
    it("guards a batch without writing its key", async ({ expect }) => {
      const store = kv.store(newName());
      for (const votes of [1, 2]) {
        const user = await store.entry(USER);
        const options = {
          checks: [{ key: USER, ifUnchanged: user }],
          increments: [{ key: "votes" }],
        };
        await store.batch([put("vote")], options);
        expect(await store.entry(USER)).toEqual(user);
        await store.set(USER, votes);
        await expect(store.batch([put("late")], options)).rejects.toMatchObject({
          code: FAILED,
          problem: { key: USER },
        });
        expect(await store.getMany(["votes", "late"])).toEqual([votes, null]);
      }
    });

    it("prevents write skew", async ({ expect }) => {
      const store = kv.store(newName());
      const claim = (own: string, key: string) =>
        outcome(store.batch([put(own)], { checks: [{ key, ifAbsent: true }] }));
      expect((await Promise.all([claim("a", "b"), claim("b", "a")])).sort()).toEqual([
        "ok",
        FAILED,
      ]);
    });

    it("can require that a counter exists, also in a table", async ({ expect }) => {
      const path = { store: newName() };
      const store = kv.store(path.store);
      const options = { checks: [{ key: USER, ifVersion: "*" }], increments: [{ key: USER }] };
      expect(await outcome(store.batch([], options))).toBe(FAILED);
      await store.set(USER, 5);
      expect((await kv.request("POST /bloom-sstable/stores/{store}/flush", { path })).data).toEqual(
        {},
      );
      await store.batch([], options);
      expect(await store.get(USER)).toBe(6);
    });

    it("is part of the batch that an idempotency key identifies", async ({ expect }) => {
      const store = kv.store(newName());
      const send = (...checks: BatchKey[]) =>
        store.batch([put("a")], { checks, idempotencyKey: "once" });
      expect(await outcome(send({ key: USER, ifVersion: "*" }))).toBe(FAILED);
      const written = await send({ key: USER, ifUnchanged: null });
      await store.set(USER, 1);
      expect(await send({ key: USER, ifUnchanged: null })).toEqual(written);
      expect(await outcome(send())).toBe("idempotency_mismatch");
    });

    it("saves no fencing token", async ({ expect }) => {
      const [store, lock] = [kv.store(newName()), newName()];
      const former = { held: await kv.lock(lock, async (held) => held) };
      await kv.lock(lock, (held) =>
        store.batch([put("a")], { held, checks: [{ key: USER, ifAbsent: true }] }),
      );
      expect(await outcome(store.set("a", 1, former))).toBe("stale_fence");
      expect(await outcome(store.set(USER, 1, former))).toBe("ok");
    });

    it("needs one condition, and a batch that writes and has room for it", async ({ expect }) => {
      const store = kv.store(newName());
      const valid = { key: USER, ifAbsent: true };
      expect(await outcome(store.batch([], { checks: [valid] }))).toBe("bad_body");
      for (const checks of [
        [{ key: USER }],
        [{ key: USER, ifAbsent: false }],
        [{ ...valid, ifVersion: "1" }],
        valid as never,
        Array(1_000).fill(valid),
      ]) {
        expect(await outcome(store.batch([put("a")], { checks }))).toBe("bad_body");
      }
    });
  });
});

describe("a mistake", () => {
  const kv = TRANSPORTS["in a Worker"]();
  const store = kv.store(newName());

  describe.for(
    Object.entries<(key: string, options: object) => Promise<unknown>>({
      set: (key, options) => store.set(key, 1, options),
      delete: (key, options) => store.delete(key, options),
      "a batch's put": (key, options) => store.batch([put(key, options)]),
      "a batch's delete": (key, options) => store.batch([{ delete: { key, ...options } }]),
    }),
  )("in the condition of %s", ([, write]) => {
    it("throws for ifUnchanged", async ({ expect }) => {
      const key = newName();
      const entry = await store.set(key, 100);
      for (const ifUnchanged of [
        undefined,
        false,
        entry.version,
        { version: 1 },
        Promise.resolve(entry),
      ]) {
        expect(await outcome(write(key, { ifUnchanged }))).toBe(
          ifUnchanged === undefined ? "usage_error" : "bad_query",
        );
      }
      for (const second of [{ ifVersion: entry.version }, { ifAbsent: true }]) {
        // `delete` has no `ifAbsent`.
        expect(await outcome(write(key, { ifUnchanged: entry, ...second }))).toMatch(
          /bad_query|usage_error/,
        );
      }
      expect(await outcome(write(key, { ifUnchanged: null }))).toBe(FAILED);
      await write(key, { ifUnchanged: entry });
    });
  });

  it.for(
    Object.entries<(options: object) => Promise<unknown>>({
      update: (options) => store.update("a", () => 1, options),
      increment: (options) => store.increment("a", options),
      clear: (options) => store.clear({ prefix: "a", ...options }),
      "a whole batch": (options) => store.batch([put("a")], options),
      "an operation": (options) => store.batch([{ ...put("a"), ...options }]),
      increments: (options) => store.batch([], { increments: [{ key: "a", ...options }] }),
      submit: (options) => kv.leaderboard(newName(), BOARD).submit("a", 1, options),
      remove: (options) => kv.leaderboard(newName(), BOARD).remove("a", options),
    }),
  )("throws if it passes ifUnchanged to %s", async ([, write], { expect }) => {
    for (const ifUnchanged of [null, undefined, { version: "1" }]) {
      await expect(write({ ifUnchanged })).rejects.toThrow("has no option ifUnchanged");
    }
  });

  it("throws if it passes checks to a single write", async ({ expect }) => {
    const options: object = { checks: [{ key: USER, ifAbsent: true }] };
    await expect(store.set("a", 1, options)).rejects.toThrow("set has no option checks");
  });

  it("throws if it writes a key twice that ifUnchanged guards", async ({ expect }) => {
    const key = newName();
    const guard = { key, ifUnchanged: await store.set(key, 100) };
    const batches: [BatchOperation[], BatchKey[]?][] = [
      [[put(key, guard), put(key)]],
      [[put(key), { delete: guard }]],
      [[put(key), put(key)], [guard]],
    ];
    for (const [operations, checks = []] of batches) {
      expect(await outcome(store.batch(operations, { checks }))).toBe("bad_body");
    }
    await store.batch([put(key, guard), put("b"), put("b")], { checks: [guard] });
  });
});
