import { runInDurableObject } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, it } from "vitest";
import { seededRandom } from "../../../shared/kernel/seeded-random.ts";
import { objectSql } from "../rows/sql.ts";
import { migratingTables, r2Tables } from "../storage/r2-tables.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import { TestStore } from "./store.ts";

const { TEST_TABLES } = env as unknown as { readonly TEST_TABLES: R2Bucket };
const random = seededRandom(7);
const upTo = (max: number) => Math.floor(random() * (max + 1));
const bytesOf = (size: number) => Uint8Array.from({ length: size }, () => upTo(255));

const places: Record<string, (state: DurableObjectState) => TableStorage> = {
  "the object's SQLite": ({ storage }) => sqliteTables(objectSql(storage)),
  R2: () => r2Tables(TEST_TABLES, "r2/"),
  "R2, after SQLite": ({ storage }) =>
    migratingTables(sqliteTables(objectSql(storage)), r2Tables(TEST_TABLES, "moved/")),
};

/** Runs `use` in a new Durable Object. */
function inObject(name: string, use: (state: DurableObjectState) => Promise<void>): Promise<void> {
  return runInDurableObject(env.SSTABLE_STORE.getByName(`tables ${name}`), (_, state) =>
    use(state),
  );
}

for (const [name, open] of Object.entries(places)) {
  describe(`tables in ${name}`, () => {
    it("can be read from any position", async ({ expect }) => {
      await inObject(`${name} read`, async (state) => {
        const storage = open(state);
        for (const size of [1, 65_536, 65_537, 300_000]) {
          const [table, bytes] = [`size-${size}`, bytesOf(size)];
          await storage.write(table, bytes);
          for (let turn = 0; turn < 20; turn += 1) {
            const [at, length] = [upTo(size + 10), 1 + upTo(size)];
            const read = await storage.read(table, at, length);
            expect([at, length, read]).toEqual([at, length, bytes.slice(at, at + length)]);
          }
        }
        expect(await storage.read("size-2", 0, 10)).toEqual(new Uint8Array());
      });
    });

    it("are listed until they are deleted", async ({ expect }) => {
      await inObject(`${name} list`, async (state) => {
        const storage = open(state);
        await storage.remove(await storage.list());
        for (const table of ["a", "b", "c"]) await storage.write(table, bytesOf(10));
        expect((await storage.list()).toSorted()).toEqual(["a", "b", "c"]);
        await storage.remove(["a", "c", "never-there"]);
        expect(await storage.list()).toEqual(["b"]);
        expect((await storage.read("a", 0, 10)).length).toBe(0);
      });
    });
  });
}

it("a store over R2 keeps its keys through flushes, compactions and restarts", async ({
  expect,
}) => {
  await inObject("store", async ({ storage }) => {
    const sql = objectSql(storage);
    const tables = r2Tables(TEST_TABLES, "store/");
    let store = new TestStore({ sql, storage: tables });
    for (let round = 0; round < 3; round += 1) {
      const keys = Array.from({ length: 50 }, (_, at) => `key-${at}`);
      await Promise.all(keys.map((key) => store.put(key, `${key} ${round}`)));
      await store.lsm.flush();
      store = store.restarted();
    }
    expect((await tables.list()).length).toBeGreaterThan(2);
    store.lsm.compactAll({ dropsDamage: false });
    await store.runUntilIdle();
    await store.lsm.removeOrphans();
    expect(await tables.list()).toHaveLength(1);
    expect(await store.restarted().get("key-7")).toBe("key-7 2");
  });
});

it("tables that were written before R2 was bound can be read and deleted", async ({ expect }) => {
  await inObject("before", async ({ storage }) => {
    const before = sqliteTables(objectSql(storage));
    await before.write("old", bytesOf(10));
    const moved = migratingTables(before, r2Tables(TEST_TABLES, "before/"));
    await moved.write("new", bytesOf(20));
    expect((await moved.read("old", 0, 99)).length).toBe(10);
    expect((await moved.read("new", 0, 99)).length).toBe(20);
    expect(await before.list()).toEqual(["old"]);
    await moved.remove(["old"]);
    expect(await moved.list()).toEqual(["new"]);
  });
});
