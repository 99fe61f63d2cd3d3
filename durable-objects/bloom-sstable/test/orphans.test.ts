import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { TestStore } from "./store.ts";

const fails = () => Promise.reject(new Error("no answer"));

/** Tests of failing calls to the table storage. */
const FAILURES: Record<string, (tables: TableStorage) => Partial<TableStorage>> = {
  "a deletion": () => ({ remove: fails }),
  "a list": () => ({ list: fails }),
  "a write that succeeded": (tables) => ({
    write: (table, bytes) => tables.write(table, bytes).then(fails),
  }),
};

describe("tables that are not in the manifest", () => {
  it.for(Object.entries(FAILURES))(
    "are removed after %s has failed",
    async ([, failing], { expect }) => {
      const tables = sqliteTables(nodeSql());
      const storage = { ...tables };
      const store = new TestStore({ sql: nodeSql(), storage });
      await tables.write("of nobody", new Uint8Array(1));
      for (let failure = 0; failure < 2; failure += 1) {
        Object.assign(storage, failing(tables));
        for (let round = 0; round < 5; round += 1) {
          await store.put("a", `${round}`);
          await store.lsm.flush().catch(() => {});
        }
        await store.runUntilIdle().catch(() => {});
        await store.lsm.removeOrphans().catch(() => {});
        Object.assign(storage, tables);
        await store.runUntilIdle();
        await store.lsm.removeOrphans();
      }
      const known = store.lsm.tables().map(({ id }) => id);
      expect((await tables.list()).toSorted()).toEqual(known.toSorted());
    },
  );

  it("are not deleted while a reader still uses them", async ({ expect }) => {
    const tables = sqliteTables(nodeSql());
    let goOn = () => {};
    const isOpen = new Promise<void>((resolve) => {
      goOn = resolve;
    });
    const storage = { ...tables };
    const store = new TestStore({ sql: nodeSql(), storage });
    for (const key of ["a", "b"]) {
      await store.put(key, "1");
      await store.lsm.flush();
    }
    storage.read = async (...part) => {
      await isOpen;
      return await tables.read(...part);
    };
    const read = store.get("a");
    Object.assign(storage, tables);
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    await store.lsm.removeOrphans();
    goOn();
    expect(await read).toBe("1");
  });

  it("are deleted only after a row was saved, which a replaced object cannot do", async ({
    expect,
  }) => {
    const done: string[] = [];
    const sql = nodeSql((statement) => done.push(statement));
    const storage = sqliteTables(nodeSql());
    await storage.write("of nobody", new Uint8Array(1));
    const remove = async (tables: readonly string[]) => {
      done.push(`removes ${tables}`);
    };
    const store = new TestStore({ sql, storage: { ...storage, remove } });
    await store.lsm.removeOrphans();
    expect(done.slice(-2)).toEqual([expect.stringMatching(/^INSERT/), "removes of nobody"]);
  });
});
