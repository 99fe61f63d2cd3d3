import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { decodeBatchFailure, decodeCounter } from "../write-results.ts";
import type { BatchIncrement, StoreIncrement } from "../write-types.ts";
import { TestStore } from "./store.ts";

function open() {
  const time = { nowMs: 1_000_000 };
  let store = new TestStore({ sql: nodeSql(), clock: () => time.nowMs });
  /** Returns the new value, or the reason for the failure. */
  const add = async (options: Partial<StoreIncrement> & { id?: string } = {}) => {
    const op = { id: options.id ?? crypto.randomUUID(), body: "b", nonce: "" };
    const defaults = { key: "n", by: 1, op, condition: { kind: "none" } } as const;
    const result = await store.lsm.write({ ...defaults, expiresAtMs: time.nowMs + 1, ...options });
    return result.kind === "written" ? decodeCounter(result) : result.kind;
  };
  const addAll = async (id: string, ...increments: BatchIncrement[]) => {
    const op = { id, body: "b", nonce: "" };
    const result = await store.lsm.writeBatch({
      operations: [],
      increments,
      op,
      expiresAtMs: time.nowMs + 1,
    });
    return result.kind === "refused" ? decodeBatchFailure(result) : result.kind;
  };
  const restart = () => {
    store = store.restarted();
  };
  return { time, add, addAll, restart, store: () => store };
}

describe("an increment", () => {
  it("gives each of many concurrent callers its own value", async ({ expect }) => {
    const { add } = open();
    const values = await Promise.all(Array.from({ length: 100 }, () => add()));
    expect(values).toEqual(values.map((_, at) => at + 1));
  });

  it.for(["log", "tables"])(
    "returns its first result to a retry, after a restart from the %s",
    async (from, { expect }) => {
      const { add, restart, store } = open();
      expect([await add({ id: "first", by: 2.5 }), await add({ by: -10 })]).toEqual([2.5, -7.5]);
      if (from === "tables") await store().lsm.flush();
      restart();
      expect([await add({ id: "first", by: 2.5 }), await add()]).toEqual([2.5, -6.5]);
    },
  );

  it("sets a TTL only on a key that has none, and restarts from zero after expiry", async ({
    expect,
  }) => {
    const { add, time, store } = open();
    await store().put("n", "40");
    const values = [];
    for (const passedMs of [0, 999, 1, 999, 1]) {
      time.nowMs += passedMs;
      values.push(await add({ ttlMs: 1_000 }));
    }
    expect(values).toEqual([41, 42, 1, 2, 1]);
  });

  it.for(['"1"', "", "null", "0x10", '{"count":1}', "9007199254740991", "1e999"])(
    "leaves the value %j unchanged, also when a late copy arrives",
    async (text, { expect }) => {
      const { add, store } = open();
      await store().put("n", text);
      expect([await add({ id: "late" }), await store().get("n")]).toEqual(["refused", text]);
      await store().put("n", "0");
      expect([await add({ id: "late" }), await store().get("n")]).toEqual(["refused", "0"]);
    },
  );

  it("is rejected under an older fencing token", async ({ expect }) => {
    const { add } = open();
    const under = (number: number) =>
      add({ condition: { kind: "none", fence: { lock: "a/b", number } } });
    expect([await under(2), await under(1), await under(2)]).toEqual([1, "stale_fence", 2]);
  });
});

describe("the increments of a batch", () => {
  const TAKE = { key: "n", by: -1, min: 0 };

  it.for(["log", "tables"])(
    "read counters and replay results after a restart from the %s",
    async (from, { expect }) => {
      const { addAll, restart, store } = open();
      const attempts = async () => [
        await addAll("a", TAKE),
        await addAll("b", { key: "m", by: 1 }, TAKE),
      ];
      const results = ["written", { reason: "out_of_range", index: 1 }];
      await store().put("n", "1");
      expect(await attempts()).toEqual(results);
      await store().put("n", "5".padEnd(1_000));
      await store().put("text", "five");
      if (from === "tables") await store().lsm.flush();
      restart();
      expect(await attempts()).toEqual(results);
      expect(await addAll("c", { key: "text", by: 1 })).toEqual({
        reason: "not_a_number",
        index: 0,
      });
      await addAll("d", TAKE);
      expect([await store().get("n"), await store().get("m")]).toEqual(["4", null]);
    },
  );

  it("see the earlier writes of their group", async ({ expect }) => {
    const { add, addAll } = open();
    await add({ by: 3 });
    const results = await Promise.all([..."abcdef"].map((id) => addAll(id, TAKE)));
    expect(results.filter((result) => result === "written")).toHaveLength(3);
  });

  it("count an expired key as 0", async ({ expect }) => {
    const { add, addAll, time } = open();
    await add({ by: 3, ttlMs: 1_000 });
    time.nowMs += 1_000;
    expect(await addAll("a", TAKE)).toMatchObject({ reason: "out_of_range" });
  });

  it("save no fencing token if they fail", async ({ expect }) => {
    const { add, addAll } = open();
    const under = (number: number) =>
      ({ condition: { kind: "none", fence: { lock: "a/b", number } } }) as const;
    expect(await addAll("a", { ...TAKE, ...under(2) })).toMatchObject({ reason: "out_of_range" });
    expect(await add(under(1))).toBe(1);
  });
});
