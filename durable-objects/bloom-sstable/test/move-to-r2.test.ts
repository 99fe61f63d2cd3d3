import { it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { migratingTables } from "../storage/r2-tables.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import { TestStore } from "./store.ts";

async function compact(store: TestStore): Promise<void> {
  await store.lsm.flush();
  store.lsm.compactAll({ dropsDamage: false });
  await store.runUntilIdle();
}

it("a full compaction moves every table to the new storage, and only once", async ({ expect }) => {
  const before = new TestStore({ sql: nodeSql() });
  await before.put("compacted", "1");
  await compact(before);
  await before.put("flushed", "2");
  await before.lsm.flush();

  const bucket = sqliteTables(nodeSql());
  const after = before.restarted({ storage: migratingTables(before.storage, bucket) });
  await compact(after);
  expect(await before.storage.list()).toEqual([]);
  expect([await after.get("compacted"), await after.get("flushed")]).toEqual(["1", "2"]);

  const moved = await bucket.list();
  await compact(after);
  expect(await bucket.list()).toEqual(moved);
});
