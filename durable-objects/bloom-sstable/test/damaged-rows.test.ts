import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { Corrupt } from "../corruption.ts";
import {
  createFilledStore,
  damage,
  inNewRow,
  KEYS_BY_LOG_ROW,
  listCells,
  readResult,
} from "./filled-store.ts";
import { TestStore } from "./store.ts";

/** All columns with bytes or text in these rows. */
const COLUMNS = [
  ["wal", "bytes"],
  ["wal", "keys"],
  ["manifest", "table_id"],
  ["manifest", "meta"],
  ["facts", "facts"],
] as const;

describe("a corrupted byte", () => {
  it("anywhere in the log, the manifest or the metadata never closes the store or returns wrong data", async ({
    expect,
  }) => {
    const { store: first, model } = await createFilledStore(nodeSql());
    const { sql } = first;
    let store = first;
    for (const [table, column] of COLUMNS) {
      const cells = listCells(sql, table, column);
      expect(cells.length).toBeGreaterThan(0);
      for (const [row, { bytes, write }] of cells.entries()) {
        const lost = column === "bytes" ? KEYS_BY_LOG_ROW[row] : [];
        for (const at of bytes.keys()) {
          const place = `${table}.${column}, row ${row}, byte ${at}`;
          write(bytes.with(at, (bytes[at] ?? 0) ^ 0x80));
          store = store.restarted();
          for (const [key, value] of model) {
            expect(await readResult(store, key), `${key}, ${place}`).toBe(
              lost?.includes(key) ? "wal" : value,
            );
          }
          const { corrupt } = await store.verify();
          const isMended = column === "table_id";
          const reported = isMended ? [] : [table === "facts" ? "manifest" : table];
          expect(
            corrupt.map((found) => found.table),
            place,
          ).toEqual(reported);
        }
        write(bytes);
      }
    }
  });
});

describe("a key whose last write was damaged in the log", () => {
  /** The last writes of `also` and `both` are lost. `both` has an older value in a table. */
  async function withLostKeys() {
    const { store } = await createFilledStore(nodeSql());
    damage(store.sql, "wal", "bytes", 0);
    return store.restarted();
  }

  it("fails after restarts, flushes and compactions, while other keys are served", async ({
    expect,
  }) => {
    let store = await withLostKeys();
    const check = async () => {
      expect(await readResult(store, "both")).toBe("wal");
      expect(await readResult(store, "old")).toBe("2");
      await expect(store.list("", null, 10)).rejects.toThrow(Corrupt);
      await expect(store.list("a", "z", 1)).rejects.toThrow(Corrupt);
      expect(await store.list("c", null, 10)).toEqual([
        ["new", "1"],
        ["old", "2"],
        ["ü", "1"],
      ]);
      const condition = { kind: "exists" } as const;
      await expect(store.write({ key: "both", text: "3", condition })).rejects.toThrow(Corrupt);
      const { corrupt } = await store.verify();
      expect(corrupt).toEqual([expect.objectContaining({ table: "wal", block: 7 })]);
    };
    await check();
    store = store.restarted();
    await check();
    await store.lsm.flush();
    await check();
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    expect(store.lsm.tables().length).toBe(1);
    await check();
    store = store.restarted();
    await check();
  });

  it("does not affect a page that ends before it", async ({ expect }) => {
    const store = await withLostKeys();
    await store.put("a", "1");
    expect(await store.list("", null, 1)).toEqual([["a", "1"]]);
  });

  it("is served again after it is overwritten", async ({ expect }) => {
    const store = await withLostKeys();
    expect(await store.put("both", "3")).toMatchObject({ kind: "written", isCreated: false });
    await store.put("also", null);
    expect(await store.get("both")).toBe("3");
    const next = store.restarted();
    expect(await next.get("both")).toBe("3");
    await next.lsm.flush();
    expect(await next.get("both")).toBe("3");
    expect((await next.verify()).corrupt).toEqual([]);
  });

  it("has its previous value after an operator dropped the damage", async ({ expect }) => {
    const store = await withLostKeys();
    await store.lsm.flush();
    store.lsm.compactAll({ dropsDamage: true });
    await store.runUntilIdle();
    expect(await store.get("both")).toBe("1");
    expect((await store.verify()).corrupt).toEqual([]);
  });

  it.for([
    ["a value that was logged", ["1", "2"], "1"],
    ["a value that was flushed", ["1", "flush", "2"], "1"],
    ["a deletion that was logged", ["1", "flush", null, "2"], null],
    ["what was before several lost writes", ["1", "flush", "2", "3", "4"], "1"],
  ] as const)(
    "has %s again after the damage was dropped",
    async ([, steps, before], { expect }) => {
      for (const isCompacted of [false, true]) {
        const first = new TestStore({ sql: nodeSql() });
        for (const step of steps)
          await (step === "flush"
            ? first.lsm.flush()
            : inNewRow(first, () => first.put("a", step)));
        const lost = steps.length - steps.indexOf("2");
        const rows = listCells(first.sql, "wal", "bytes").length;
        for (let row = rows - lost; row < rows; row += 1) damage(first.sql, "wal", "bytes", row);
        const store = first.restarted();
        await store.lsm.flush();
        if (isCompacted) store.lsm.compactAll({ dropsDamage: false });
        await store.runUntilIdle();
        expect(await readResult(store, "a")).toBe("wal");
        store.lsm.compactAll({ dropsDamage: true });
        await store.runUntilIdle();
        expect(await store.get("a")).toBe(before);
      }
    },
  );
});
