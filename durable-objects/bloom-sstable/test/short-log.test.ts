import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { LOG_ROWS_MAX } from "../rows/log-merge.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import { damage, fullRow } from "./filled-store.ts";
import { TestStore } from "./store.ts";

const logRows = (store: TestStore) => store.lsm.internals.rows.logRows();
const turn = () => new Promise((resolve) => setImmediate(resolve));

async function putAll(store: TestStore, count: number, text = fullRow("1")): Promise<void> {
  for (let at = 0; at < count; at += 1) await store.put(`key-${at}`, text);
}

describe("merging the rows of the log", () => {
  it("keeps it short without a table, also when each write wakes the store", async ({ expect }) => {
    let store = new TestStore({ sql: nodeSql() });
    for (let at = 0; at < 150; at += 1) {
      await store.put(`key-${at % 100}`, at % 7 === 0 ? null : fullRow(`${at}`));
      store = store.restarted();
      expect(logRows(store)).toBeLessThan(LOG_ROWS_MAX);
    }
    expect(store.lsm.tables()).toEqual([]);
    const values = ["key-0", "key-5", "key-50"].map((key) => store.get(key));
    expect(await Promise.all(values)).toEqual([fullRow("100"), null, fullRow("50")]);
  });

  it("retains the results of writes that may be retried, and no others", async ({ expect }) => {
    let nowMs = 1_000_000;
    let store = new TestStore({ sql: nodeSql(), clock: () => nowMs });
    const increment = (id: string) =>
      store.lsm.write({
        key: "views",
        by: 1,
        op: { id, body: "body", nonce: id },
        condition: { kind: "none" },
        expiresAtMs: nowMs + 1_000,
      });
    for (let at = 0; at < 100; at += 1) await increment(`op-${at}`);
    await putAll(store, LOG_ROWS_MAX);
    expect(logRows(store)).toBeLessThan(LOG_ROWS_MAX);
    store = store.restarted();
    expect(await increment("op-0")).toMatchObject({ kind: "written", version: "1" });
    const { logBytes } = store.lsm.internals.state;
    for (let at = 100; at < 400; at += 1) {
      nowMs += 100_000;
      await increment(`op-${at}`);
    }
    expect(store.lsm.internals.state.logBytes).toBeLessThan(logBytes + 1_000);
    expect(await store.restarted().get("views")).toBe("400");
  });

  it("leaves the rows of a running flush alone", async ({ expect }) => {
    const sql = nodeSql();
    const hanging = { ...sqliteTables(sql), write: () => new Promise<void>(() => {}) };
    const store = new TestStore({ sql, storage: hanging });
    await store.put("frozen", "1");
    void store.lsm.flush();
    await putAll(store, 100);
    expect(store.lsm.internals.state.frozen).not.toBeNull();
    expect(logRows(store)).toBeLessThanOrEqual(LOG_ROWS_MAX);
    expect(await store.restarted().list("", null, 200)).toHaveLength(101);
  });

  it.for(["bytes", "known"])(
    "gives way to a flush, which loses nothing, if a row's %s are damaged",
    async (column, { expect }) => {
      const store = new TestStore({ sql: nodeSql() });
      await putAll(store, LOG_ROWS_MAX - 1);
      damage(store.sql, "wal", column, LOG_ROWS_MAX - 2);
      await store.put("last", "1");
      await store.runUntilIdle();
      expect(logRows(store)).toBe(0);
      expect(await store.restarted().list("", null, 100)).toHaveLength(LOG_ROWS_MAX);
    },
  );

  it("gives way to a flush if the rows are too large", async ({ expect }) => {
    const store = new TestStore({ sql: nodeSql() });
    await putAll(store, LOG_ROWS_MAX - 2);
    await store.put("large", "x".repeat(1_000_000));
    await store.put("last", "1");
    await store.runUntilIdle();
    expect([logRows(store), store.lsm.tables().length]).toEqual([0, 1]);
  });
});

describe("the results that a busy period has left in the log", () => {
  it("are flushed by the first write after a wake, and not by a read", async ({ expect }) => {
    const settings = { ...DEFAULT_SIZES, logBytes: 40_000 };
    let store = new TestStore({ sql: nodeSql(), settings, clock: () => 1_000_000 });
    for (let at = 0; at < 100; at += 1) await store.put("views", `${at}`);
    store = store.restarted({ clock: () => 2_000_000 });
    await store.get("views");
    expect([store.lsm.prepareWork(), store.lsm.tables()]).toEqual([false, []]);
    await store.put("views", "100");
    await turn();
    expect(logRows(store)).toBe(0);
  });
});
