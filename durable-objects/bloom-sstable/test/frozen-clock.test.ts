import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { workForOneAlarm } from "../compaction/alarm-budget.ts";
import { DEFAULT_SIZES } from "../size-settings.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import { TestStore } from "./store.ts";

const KIB = 1_024;
const KEYS = Array.from({ length: 200 }, (_, i) => `key ${i}`);
const clock = () => Date.UTC(2026, 0, 1);

/** Two overlapping tables, which a compaction turns into 50 small ones. */
async function uncompacted() {
  const sql = nodeSql();
  const tables = sqliteTables(sql);
  const written = { tables: 0 };
  const store = new TestStore({
    sql,
    clock,
    settings: { ...DEFAULT_SIZES, blockBytes: KIB, tableBytes: 4 * KIB },
    storage: {
      ...tables,
      write(id, bytes) {
        written.tables += 1;
        return tables.write(id, bytes);
      },
    },
  });
  for (const letter of "ab") {
    await Promise.all(KEYS.map((key) => store.put(key, letter.repeat(KIB))));
    await store.lsm.flush();
  }
  store.lsm.compactAll({ dropsDamage: false });
  return { store, written };
}

describe("while the clock is frozen, as on Cloudflare", () => {
  it("an alarm writes 16 tables and leaves the rest to later alarms", async ({ expect }) => {
    const { store, written } = await uncompacted();
    const perAlarm = [];
    while (store.lsm.prepareWork()) {
      written.tables = 0;
      await workForOneAlarm(store.lsm, { clock, sleep: async () => {} });
      perAlarm.push(written.tables);
    }
    expect(perAlarm).toEqual([16, 16, 16, 2]);
    expect(await store.list("", null, 1_000)).toEqual(
      KEYS.toSorted().map((key) => [key, "b".repeat(KIB)]),
    );
  });

  it("a compaction of a few large values yields between them", async ({ expect }) => {
    let yields = 0;
    const sleep = async () => {
      yields += 1;
    };
    const store = new TestStore({ sql: nodeSql(), clock, sleep });
    for (const letter of "ab") {
      for (const key of KEYS.slice(0, 3)) await store.put(key, letter.repeat(200 * KIB));
      await store.lsm.flush();
    }
    store.lsm.compactAll({ dropsDamage: false });
    yields = 0;
    await store.runUntilIdle();
    expect(yields).toBe(6);
  });

  it("verify stops at its byte limit, and later calls check the rest", async ({ expect }) => {
    const { store } = await uncompacted();
    await store.runUntilIdle();
    const whole = await store.lsm.verify("");
    expect(whole.after).toBeNull();
    const blocks = [];
    for (let after: string | null = ""; after !== null;) {
      const part = await store.lsm.verify(after, 40 * KIB);
      blocks.push(part.blocks);
      after = part.after;
    }
    expect(Math.max(...blocks)).toBeLessThanOrEqual(40);
    expect(blocks.reduce((sum, count) => sum + count)).toBe(whole.blocks);
  });
});
