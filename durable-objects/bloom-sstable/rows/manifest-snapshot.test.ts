import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { damage } from "../test/filled-store.ts";
import { TestStore } from "../test/store.ts";

async function storeWithSnapshot(): Promise<TestStore> {
  const store = new TestStore({ sql: nodeSql(), settings: { ...DEFAULT_SIZES, tableBytes: 100 } });
  for (let at = 0; at < 20; at += 1) {
    await store.put(`key-${at}`, "x".repeat(100));
    await store.lsm.flush();
  }
  await store.runUntilIdle();
  return store;
}

const hasSnapshot = (store: TestStore) => store.lsm.internals.rows.snapshot.read() !== null;

describe("the snapshot of the manifest", () => {
  it.for([
    "DELETE FROM manifest WHERE rowid = (SELECT MAX(rowid) FROM manifest)",
    "INSERT INTO manifest SELECT 'other', level, meta FROM manifest LIMIT 1",
    "UPDATE manifest SET level = level",
  ])("is deleted when a version that does not know it runs %s", async (statement, { expect }) => {
    const store = await storeWithSnapshot();
    expect(hasSnapshot(store)).toBe(true);
    store.sql.run(statement);
    expect(hasSnapshot(store)).toBe(false);
  });

  it("is rebuilt by the next wake if it is damaged", async ({ expect }) => {
    const store = await storeWithSnapshot();
    damage(store.sql, "manifest_snapshot", "text", 0);
    expect(hasSnapshot(store)).toBe(false);
    const next = store.restarted();
    expect(next.lsm.internals.rows.snapshot.read()?.flat()).toEqual(store.lsm.tables());
  });
});
