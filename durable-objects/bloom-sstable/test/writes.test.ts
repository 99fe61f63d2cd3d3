import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import type { KnownOp } from "../../../shared/protocols/records/write-conditions.ts";
import { GroupCommitWindow } from "../../group-commit-window.ts";
import { Corrupt } from "../corruption.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import { CALLER_OPS_MAX, IdempotencyCache } from "../write/idempotency-cache.ts";
import { IsolateMemory } from "../write/isolate-memory.ts";
import type { StoreWrite } from "../write-types.ts";
import { fullRow } from "./filled-store.ts";
import { TestStore } from "./store.ts";

const START_MS = 1_000_000;
const KEPT_MS = 5_000;

function write(id: string, text: string, changed: Partial<StoreWrite> = {}): StoreWrite {
  return {
    key: "a",
    content: { type: "", value: new Uint8Array(Buffer.from(text)) },
    op: { id, body: "", nonce: "" },
    condition: { kind: "none" },
    expiresAtMs: START_MS + KEPT_MS,
    ...changed,
  };
}

describe("the disk latency", () => {
  it("is measured only if writes arrived together and one was stored", async ({ expect }) => {
    let syncs = 0;
    const commitWindow = new GroupCommitWindow(async () => {
      syncs += 1;
    });
    const { lsm } = new TestStore({ sql: nodeSql(), clock: () => START_MS, commitWindow });
    const writeTogether = async (...writes: StoreWrite[]) =>
      (await Promise.all(writes.map((one) => lsm.write(one)))).map(({ kind }) => kind);
    const expired = { expiresAtMs: START_MS - 1 };

    const late = await writeTogether(write("1", "late", expired), write("2", "late", expired));
    expect([late, syncs]).toEqual([["expired", "expired"], 0]);
    const alone = await writeTogether(write("3", "alone"));
    expect([alone, syncs]).toEqual([["written"], 0]);
    const together = await writeTogether(write("4", "first"), write("5", "second"));
    expect([together, syncs]).toEqual([["written", "written"], 1]);
  });
});

describe("a resent write", () => {
  it("changes nothing and gets the original result, also after a crash and a flush", async ({
    expect,
  }) => {
    const first = new TestStore({ sql: nodeSql(), clock: () => START_MS });
    const condition = { kind: "absent" } as const;
    const reported = await first.lsm.write(write("1", "one", { condition }));
    const rejected = await first.lsm.write(write("2", "two", { condition }));
    expect([reported.kind, rejected.kind]).toEqual(["written", "refused"]);
    await first.lsm.write(write("3", "three"));
    await first.lsm.flush();
    const next = first.restarted();
    expect(await next.lsm.write(write("1", "one", { condition }))).toEqual(reported);
    expect(await next.lsm.write(write("2", "two", { condition }))).toEqual(rejected);
    expect(await next.get("a")).toBe("three");
  });

  it("that is rejected reports whether the store may have forgotten it", async ({ expect }) => {
    const first = new TestStore({ sql: nodeSql(), clock: () => START_MS });
    const op = { id: "mine", body: "b", nonce: "" };
    const mine = write("", "one", { op, condition: { kind: "exists" } });
    expect(await first.lsm.write(mine)).toMatchObject({ mayHaveForgotten: false });
    const others = Array.from({ length: CALLER_OPS_MAX }, (_, at): KnownOp => {
      return { ...op, id: `${at}`, untilMs: START_MS + 70_000, effect: "updated", version: "1" };
    });
    first.lsm.internals.rows.ops.keep(others);
    const { lsm } = first.restarted();
    const replies = [await lsm.write(mine), await lsm.write({ ...mine, op: { ...op, id: "new" } })];
    expect(replies).toMatchObject(Array(2).fill({ kind: "refused", mayHaveForgotten: true }));
  });

  it("applies once if it arrives together with its first copy", async ({ expect }) => {
    const { lsm } = new TestStore({ sql: nodeSql(), clock: () => START_MS });
    const create = write("1", "one", { condition: { kind: "absent" } });
    const [reported, again] = await Promise.all([lsm.write(create), lsm.write(create)]);
    expect(reported).toMatchObject({ kind: "written", version: "1" });
    expect(again).toEqual(reported);
    const { content, expiresAtMs } = create;
    const op = { id: "2", body: "b", nonce: "" };
    const batch = { operations: [{ key: "b", content }], op, expiresAtMs };
    const [done, twice] = await Promise.all([lsm.writeBatch(batch), lsm.writeBatch(batch)]);
    expect(done).toMatchObject({ kind: "written", version: "2" });
    expect(twice).toEqual(done);
  });

  it("is recognized after a restart, unless there were too many writes", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql(), clock: () => START_MS });
    const [body, untilMs] = ["b", START_MS + KEPT_MS];
    const ops = Array.from({ length: 30_000 }, (_, at): KnownOp => {
      return { id: `${at}`, body, nonce: "", untilMs, effect: "updated", version: "7" };
    });
    const group = { rows: [], entries: [], ops, batches: [], fences: new Map() };
    store.lsm.internals.rows.append(group, START_MS);
    const { lsm } = store.restarted();
    expect(lsm.internals.account.bytes).toBeLessThanOrEqual(20_000 * 320);
    const last = write("29999", "", { op: { id: "29999", body, nonce: "" } });
    expect(await lsm.write(last)).toMatchObject({ version: "7" });
  });

  it("is evicted on time, even after a write from a Worker whose clock is ahead", ({ expect }) => {
    const recent = new IdempotencyCache(new IsolateMemory().open(async () => {}));
    const add = (id: string, untilMs: number) =>
      recent.add({ id, body: "", nonce: "", untilMs, effect: "updated", version: "7" });
    add("ahead", START_MS + 3_600_000);
    for (let at = 0; at < 60_000; at += 1) add(`${at}`, START_MS);
    recent.release(START_MS + 1);
    const get = (id: string) => recent.get({ id, body: "", nonce: "" });
    expect([recent.isFull(), get("0"), get("ahead")?.version]).toEqual([false, undefined, "7"]);
  });

  it("changes nothing when it has expired", async ({ expect }) => {
    const storeNowMs = START_MS + KEPT_MS + 1;
    const store = new TestStore({ sql: nodeSql(), clock: () => storeNowMs });
    expect(await store.lsm.write(write("1", "one"))).toEqual({ kind: "expired", storeNowMs });
    expect(await store.get("a")).toBeNull();
  });
});

describe("a condition", () => {
  it("is checked against a value that was flushed while older tables were read", async ({
    expect,
  }) => {
    const sql = nodeSql();
    const storage = sqliteTables(sql);
    let hasPinnedTables = false;
    let goOn = () => {};
    const slow = {
      ...storage,
      async read(table: string, at: number, sizeBytes: number) {
        const bytes = await storage.read(table, at, sizeBytes);
        if (!hasPinnedTables) {
          hasPinnedTables = true;
          await new Promise<void>((resolve) => {
            goOn = resolve;
          });
        }
        return bytes;
      },
    };
    const store = new TestStore({ sql, storage: slow, clock: () => START_MS });
    const old = await store.lsm.write(write("1", "old"));
    await store.lsm.flush();
    const version = old.kind === "written" ? old.version : "";
    const condition = { kind: "version", version } as const;
    const late = store.lsm.write(write("2", "late", { condition }));
    while (!hasPinnedTables) await Promise.resolve();
    const { key, content, op, expiresAtMs } = write("3", "new");
    await store.lsm.writeBatch({ operations: [{ key, content }], op, expiresAtMs });
    await store.lsm.flush();
    goOn();
    expect(await late).toMatchObject({ kind: "refused" });
    expect(await store.get("a")).toBe("new");
  });
});

describe("a log", () => {
  const DAMAGES = {
    "that has lost a row": "DELETE FROM wal WHERE last_sequence = 2",
    "with a row that is damaged twice":
      "UPDATE wal SET bytes = zeroblob(20), keys = zeroblob(20) WHERE last_sequence = 2",
  };

  it.for(Object.entries(DAMAGES))("%s closes the store", async ([, damage], { expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    for (const key of ["a", "b", "c"]) await store.put(key, fullRow("1"));
    store.sql.run(damage);
    expect(() => store.restarted()).toThrow(Corrupt);
  });
});
