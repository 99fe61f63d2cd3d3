/**
 * @module
 * Plays through the example under "How it works" in `../README.md`, with the same steps and values.
 */
import { it } from "vitest";
import { bloomFilter } from "../../../durable-objects/bloom-sstable/table/bloom-filter.ts";
import { TestStore } from "../../../durable-objects/bloom-sstable/test/store.ts";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";

/** Returns the positions of the bits that these keys set in a filter. */
const bitsOf = (...keys: string[]) =>
  [...bloomFilter(keys)].flatMap((byte, index) =>
    [0, 1, 2, 3, 4, 5, 6, 7].filter((bit) => byte & (1 << bit)).map((bit) => 8 * index + bit),
  );

it("skips a table that lacks the key, and returns the newest value", async ({ expect }) => {
  // 1. The log restores the memtable after a crash.
  const crashed = new TestStore({ sql: nodeSql() });
  await crashed.put("cellar", "11");
  await crashed.put("kitchen", "20");
  const store = crashed.restarted();
  const { reader } = store.lsm.internals.state;
  const entriesPerTable = () => store.lsm.tables().map(({ entries }) => entries);

  // 2 and 3. Two flushes make two tables.
  await store.lsm.flush();
  await store.put("cellar", "12");
  await store.put("porch", "5");
  await store.lsm.flush();
  expect(entriesPerTable()).toEqual([2, 2]);

  // 4. The newer table wins.
  const { blocksRead } = reader.counts;
  expect(await store.get("cellar")).toBe("12");
  expect(reader.counts).toMatchObject({ blocksRead: blocksRead + 1, filter: { negatives: 0 } });

  // 5. Its filter rules out `kitchen`, so this read also needs only one block.
  expect(bitsOf("kitchen")).toEqual([5, 24, 29, 33, 38, 45, 55]);
  expect(bitsOf("cellar", "porch").filter((bit) => bitsOf("kitchen").includes(bit))).toEqual([33]);
  expect(await store.get("kitchen")).toBe("20");
  expect(reader.counts).toMatchObject({ blocksRead: blocksRead + 2, filter: { negatives: 1 } });

  // 6. Compaction drops the overwritten value.
  store.lsm.compactAll({ dropsDamage: false });
  await store.runUntilIdle();
  expect(entriesPerTable()).toEqual([3]);
  expect(await store.get("cellar")).toBe("12");
});
