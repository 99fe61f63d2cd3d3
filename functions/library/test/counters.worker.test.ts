/** @module A sorted store's bounded increments, alone and in a batch. */
import { describe, it, vi } from "vitest";
import { ignoreStalls } from "../../../local/testing/faults/ignore-stalls.ts";
import type { BatchIncrement, IncrementOptions, KvError, Store } from "../index.ts";
import { clientOf, intercepted, newName, TRANSPORTS } from "./transports.ts";

const HOUR_MS = 3_600_000;
const TAKE = { by: -1, min: 0 };
const OUT_OF_RANGE = {
  code: "out_of_range",
  status: 409,
  outcome: "not_applied",
  retryable: false,
};
/** Not ASCII, because the store converts keys to bytes. */
const KEY = "plätze";

const METHODS = {
  increment: (store: Store, options: IncrementOptions): Promise<unknown> =>
    store.increment(KEY, options),
  batch: (store: Store, { idempotencyKey, held, ...fields }: IncrementOptions): Promise<unknown> =>
    store.batch([], {
      ...(idempotencyKey && { idempotencyKey }),
      ...(held && { held }),
      increments: [{ key: KEY, ...fields }],
    }),
};

const orCode = (call: Promise<unknown>) => call.catch(({ code }: KvError) => code);

describe.for(Object.entries(TRANSPORTS))("a counter %s", ([, transport]) => {
  async function storeWith(value: unknown, own?: object) {
    const name = newName();
    await transport().store(name).set(KEY, value);
    return transport(own).store(name);
  }

  describe.for(Object.entries(METHODS))("with %s", ([, add]) => {
    it("stops at its bound, and gives a retry its first result", async ({ expect }) => {
      const store = await storeWith(10);
      const buyAll = () =>
        Promise.all(
          Array.from({ length: 20 }, (_, order) =>
            orCode(add(store, { ...TAKE, idempotencyKey: `${order}` })),
          ),
        );
      const results = await buyAll();
      expect(results.filter((result) => result === "out_of_range")).toHaveLength(10);
      expect(await store.increment(KEY, { by: 5 })).toBe(5);
      expect(await buyAll()).toEqual(results);
      expect(await store.get(KEY)).toBe(5);
    });

    it.for([
      [4, { max: 5 }, 5],
      [9, { by: -1, min: 0, max: 5 }, 8],
      [-9, { min: 0, max: 5 }, -8],
      [1, { min: -Infinity, max: Infinity }, 2],
    ] as const)("takes %i with %o to %i", async ([before, options, after], { expect }) => {
      const store = await storeWith(before);
      await add(store, options);
      expect(await store.get(KEY)).toBe(after);
    });

    it.for([
      [4, { by: 2, max: 5 }, OUT_OF_RANGE],
      [0, { max: 0 }, OUT_OF_RANGE],
      ["4", TAKE, { code: "not_a_number", problem: { key: KEY } }],
      [4, { min: 6, max: 5 }, { code: "bad_body" }],
      [4, { max: Number.NaN }, { code: "bad_body" }],
      [4, { by: -5, minimum: 0 }, { code: "usage_error" }],
    ] as const)("leaves %j unchanged by %o", async ([value, options, error], { expect }) => {
      const store = await storeWith(value);
      const before = await store.entry(KEY);
      await expect(add(store, options)).rejects.toMatchObject(error);
      expect(await store.entry(KEY)).toEqual(before);
    });

    it("accepts a retry with another TTL, but not with another bound", async ({ expect }) => {
      const store = await storeWith(0);
      const once = (options: IncrementOptions) =>
        orCode(add(store, { ...options, idempotencyKey: "once" }));
      const first = await once({ max: 5, ttlMs: 600_000.5 });
      expect(await once({ max: 5, ttlMs: 500_000 })).toEqual(first);
      expect(await once({ max: 0 })).toBe("idempotency_mismatch");
      expect(await store.entry(KEY)).toMatchObject({ value: 1, expiresInMs: expect.any(Number) });
    });

    it("counts once for a day under the caller's own key", async ({ expect, onTestFinished }) => {
      const store = await storeWith(0);
      const pay = (by = 50) => orCode(add(store, { by, idempotencyKey: "payment-1" }));
      const first = await pay();
      const { now } = Date;
      const clock = vi.spyOn(Date, "now");
      onTestFinished(() => clock.mockRestore());
      clock.mockImplementation(() => now() + 23 * HOUR_MS);
      // Any write evicts what the store remembers for only a minute.
      await add(store, {});
      expect([await pay(), await pay(60)]).toEqual([first, "idempotency_mismatch"]);
      expect(await store.get(KEY)).toBe(51);
      clock.mockImplementation(() => now() + 25 * HOUR_MS);
      await pay();
      expect(await store.get(KEY)).toBe(101);
    });

    it("confirms that it never applied, after a rejection was lost", async ({ expect }) => {
      ignoreStalls();
      let calls = 0;
      const lossy = intercepted(async (method, send) => {
        const reply = await send(method);
        calls += 1;
        if (calls === 1) throw new Error("The connection was lost.");
        return reply;
      });
      await expect(add(await storeWith(0, lossy), TAKE)).rejects.toMatchObject({
        ...OUT_OF_RANGE,
        problem: { neverApplied: true },
      });
      expect(calls).toBe(2);
    });

    it("is guarded by a fencing token", async ({ expect }) => {
      const [store, lock] = [await storeWith(5), newName()];
      const former = await transport().lock(lock, async (held) => held);
      await transport().lock(lock, (held) => add(store, { ...TAKE, held }));
      expect(await orCode(add(store, { ...TAKE, held: former }))).toBe("stale_fence");
    });
  });

  it("changes with the rest of its batch or not at all, after the conditions", async ({
    expect,
  }) => {
    const store = await storeWith(1);
    const increments = [{ key: "sold" }, { key: KEY, ...TAKE }];
    const buy = (key: string) =>
      store.batch([{ put: { key, value: true, ifAbsent: true } }], { increments });
    const { version } = await buy("ann");
    await expect(buy("bob")).rejects.toMatchObject({ ...OUT_OF_RANGE, problem: { key: KEY } });
    await expect(buy("ann")).rejects.toMatchObject({
      code: "precondition_failed",
      problem: { key: "ann" },
    });
    expect(await store.getMany(["ann", "bob", "sold"])).toEqual([true, null, 1]);
    expect(await store.entry(KEY)).toMatchObject({ value: 0, version });
  });

  it("is returned by its batch, with the same value for a replay", async ({ expect }) => {
    const store = await storeWith(5);
    const increments = [
      { key: "sold", by: 0.5 },
      { key: KEY, by: -5 },
      { key: "debt", by: -1e-7 },
    ];
    const sell = () => store.batch([], { increments, idempotencyKey: "order" });
    const first = await sell();
    expect(first.counters).toEqual([0.5, 0, -1e-7]);
    expect((await store.batch([], { increments })).counters).toEqual([1, -5, -2e-7]);
    expect(await sell()).toEqual(first);
    expect((await store.batch([{ delete: { key: KEY } }])).counters).toEqual([]);
  });

  it("has its first value in a batch whose response was lost", async ({ expect }) => {
    ignoreStalls();
    const name = newName();
    let calls = 0;
    const lossy = intercepted(async (method, send) => {
      const reply = await send(method);
      if (++calls > 1) return reply;
      await transport().store(name).increment(KEY, { by: 100 });
      throw new Error("The connection was lost.");
    });
    const store = transport(lossy).store(name);
    expect((await store.batch([], { increments: [{ key: KEY }] })).counters).toEqual([1]);
    expect(await store.get(KEY)).toBe(101);
  });

  it("throws only when it is read, if the store has not saved it", async ({ expect }) => {
    const older = intercepted(async (method, send) => {
      const { answer } = (await send(method)) as { answer: object };
      return { kind: "answered", answer: { ...answer, counters: undefined } };
    });
    const result = await (await storeWith(1, older)).batch([], { increments: [{ key: KEY }] });
    expect({ ...result }).toEqual({ version: expect.stringMatching(/^\d+$/) });
    expect(() => result.counters).toThrow("The batch was applied");
  });

  it("evaluates a corrected batch under the same idempotency key", async ({ expect }) => {
    const store = await storeWith(1);
    const take = (by: number) => METHODS.batch(store, { by, min: 0, idempotencyKey: "order" });
    await expect(take(-2)).rejects.toMatchObject(OUT_OF_RANGE);
    await take(-1);
    expect(await store.get(KEY)).toBe(0);
  });

  it.for<[string, unknown]>([
    ["increments[0].key must appear only once", [{ key: KEY }]],
    ["increments[1].key must appear only once", [{ key: "a" }, { key: "a" }]],
    ["1000 items in total", Array.from({ length: 1_000 }, (_, index) => ({ key: `${index}` }))],
    ["increments needs an array", { key: "a" }],
    ["not null", [null]],
  ])("rejects a batch with: %s", async ([detail, increments], { expect }) => {
    const store = await storeWith(1);
    const options = { increments: increments as BatchIncrement[] };
    await expect(store.batch([{ delete: { key: KEY } }], options)).rejects.toThrow(detail);
    expect(await store.get(KEY)).toBe(1);
  });
});

it("an increment with its own key fails at a service that would forget it", async ({ expect }) => {
  // Like any parameter that a service does not know.
  const older = clientOf(
    undefined,
    (deliver) => (url, init) => deliver(url.replace("ownKey", "unknown"), init),
  );
  const store = older.store(newName());
  expect(await orCode(store.increment(KEY, { idempotencyKey: "payment-1" }))).toBe("bad_query");
  expect(await store.increment(KEY)).toBe(1);
});
