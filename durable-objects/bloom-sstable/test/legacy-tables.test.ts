import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import type { Sql } from "../rows/sql.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { TestStore } from "./store.ts";

const settings = {
  ...DEFAULT_SIZES,
  memtableBytes: 80_000,
  tableBytes: 80_000,
  flushedMax: 2,
  level1Bytes: 160_000,
  growth: 2,
};

/** A dump of the database in which commit 35ba4865 made the first `DUMPED_WRITES` writes, with the sizes above. */
const DUMP = join(import.meta.dirname, "format-9-store.sql.gz");
const DUMPED_WRITES = 620;
const KEYS = 400;

function nthWrite(write: number): [key: string, text: string | null] {
  return [`key-${(write * 37) % KEYS}`, write % 11 === 0 ? null : `${write}`.padEnd(2_000, ".")];
}

function oldStore() {
  const sql = nodeSql();
  sql.run(gunzipSync(readFileSync(DUMP)).toString());
  const model = new Map(Array.from({ length: DUMPED_WRITES }, (_, write) => nthWrite(write)));
  return { sql, model };
}

const partsIn = (sql: Sql) => sql.all("SELECT 1 FROM table_parts").length;

async function wrongKeys(store: TestStore, model: Map<string, string | null>): Promise<string[]> {
  const listed = new Map(await store.list("", null, KEYS));
  const wrong = [];
  for (const [key, text] of model) {
    if ((await store.get(key)) !== text || (listed.get(key) ?? null) !== text) wrong.push(key);
  }
  return wrong;
}

describe("a store with tables in the layout of format 9", () => {
  it("opens without writing, and returns all its data", async ({ expect }) => {
    const { sql, model } = oldStore();
    const changes = () => sql.all("SELECT total_changes(), COUNT(*) FROM sqlite_master");
    const before = changes();
    const store = new TestStore({ sql, settings });
    const { levels } = store.lsm.internals.state;
    expect(levels.filter((tables) => tables.length > 0).length).toBeGreaterThanOrEqual(4);
    expect(await wrongKeys(store, model)).toEqual([]);
    expect(await store.verify()).toMatchObject({ corrupt: [], after: null });
    expect(changes()).toEqual(before);
  });

  it("returns all its data during and after its conversion by writes and compactions", async ({
    expect,
  }) => {
    const { sql, model } = oldStore();
    let store = new TestStore({ sql, settings });
    const remaining = new Set<number>();
    for (let write = DUMPED_WRITES; partsIn(sql) > 0 && write < 10_000; write += 1) {
      const [key, text] = nthWrite(write);
      await store.put(key, text);
      model.set(key, text);
      if (write % 5 === 0) await store.lsm.work();
      if (remaining.has(partsIn(sql))) continue;
      remaining.add(partsIn(sql));
      store = store.restarted();
      expect(await wrongKeys(store, model), `after write ${write}`).toEqual([]);
    }
    expect(remaining.size).toBeGreaterThan(4);
    expect(partsIn(sql)).toBe(0);
    expect(await wrongKeys(store.restarted(), model)).toEqual([]);
  });

  it("deletes an orphan in that layout", async ({ expect }) => {
    const { sql } = oldStore();
    const parts = partsIn(sql);
    sql.run("INSERT INTO table_parts VALUES ('orphan', 0, x'00')");
    await new TestStore({ sql, settings }).lsm.removeOrphans();
    expect(partsIn(sql)).toBe(parts);
  });
});
