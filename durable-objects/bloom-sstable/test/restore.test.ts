import { expect, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { sequenceAt } from "../../../shared/protocols/records/store-sequence.ts";
import { Corrupt } from "../corruption.ts";
import { sqliteTables } from "../storage/sqlite-tables.ts";
import { ByteWriter } from "../table/byte-writer.ts";
import { withChecksum } from "../table/checksum.ts";
import { damage, readResult } from "./filled-store.ts";
import { TestStore, type TestStoreOptions } from "./store.ts";

const BACKUP_AT_MS = 1_800_000_000_000;

const restore = (store: TestStore, key: string, backupSequence = sequenceAt(BACKUP_AT_MS, 0)) =>
  store.lsm.write({
    key,
    content: { type: "text/plain", value: new Uint8Array(Buffer.from("backup")) },
    op: { id: crypto.randomUUID(), body: "", nonce: "" },
    condition: { kind: "absent" },
    backupSequence,
    expiresAtMs: store.lsm.nowMs + 10_000,
  });

function createStore(options: Partial<TestStoreOptions> = {}) {
  const time = { nowMs: BACKUP_AT_MS - 1_000 };
  const clock = () => time.nowMs;
  const sequenceFloor = () => sequenceAt(time.nowMs, 0);
  return { time, store: new TestStore({ sql: nodeSql(), clock, sequenceFloor, ...options }) };
}

async function addTable(store: TestStore, key: string, text: string, ttlMs?: number) {
  await store.write({ key, text, ttlMs });
  await store.lsm.flush();
}

async function editNewestTable(
  { lsm, storage }: TestStore,
  edit: (bytes: Uint8Array<ArrayBuffer>, indexAt: number) => void,
) {
  const { id = "", sizeBytes = 0, indexAt = 0 } = lsm.tables()[0] ?? {};
  const bytes = await storage.read(id, 0, sizeBytes);
  edit(bytes, indexAt);
  await storage.remove([id]);
  await storage.write(id, bytes);
}

const damageBlock = (store: TestStore) => editNewestTable(store, (bytes) => bytes.fill(7, 0, 4));

async function dropDamage(store: TestStore) {
  await store.lsm.flush();
  store.lsm.compactAll({ dropsDamage: true });
  await store.runUntilIdle();
}

it("writes an absent key, and keeps one that exists", async () => {
  const { store } = createStore();
  await addTable(store, "flushed", "current");
  await store.put("logged", "current");
  for (const key of ["absent", "flushed", "logged"]) await restore(store, key);
  expect(await store.list("", null, 10)).toEqual([
    ["absent", "backup"],
    ["flushed", "current"],
    ["logged", "current"],
  ]);
});

it("is the only conditional write that replaces a damaged key", async () => {
  const { store } = createStore();
  await addTable(store, "a", "lost");
  await damageBlock(store);
  const condition = { kind: "absent" } as const;
  await expect(store.write({ key: "a", text: "new", condition })).rejects.toThrow(Corrupt);
  expect(await restore(store, "a")).toMatchObject({ kind: "written" });
});

it("tells the last write of the backup from the next one, within one millisecond", async () => {
  const { store } = createStore();
  await addTable(store, "before", "readable");
  const { sequence } = store.lsm.internals.state;
  await addTable(store, "behind", "readable");
  for (const key of ["before", "behind"]) await store.put(key, "lost");
  await store.lsm.flush();
  await damageBlock(store);
  for (const key of ["before", "behind"]) await restore(store, key, sequence);
  expect([await store.get("before"), await store.get("behind")]).toEqual(["backup", "readable"]);
});

it.for([false, true])(
  "replaces a write that was lost from the log (flushed: %s)",
  async (isFlushed) => {
    const { store: first } = createStore();
    await addTable(first, "a", "outdated");
    await first.put("a", "lost");
    damage(first.sql, "wal", "bytes", 0);
    const store = first.restarted();
    if (isFlushed) await store.lsm.flush();
    expect(await readResult(store, "a")).toBe("wal");
    await restore(store, "a");
    await dropDamage(store);
    expect(await store.get("a")).toBe("backup");
  },
);

it.for([false, true])("keeps a write that overtakes it (flushed: %s)", async (isFlushed) => {
  const sql = nodeSql();
  const tables = sqliteTables(sql);
  let onRead = async () => {};
  const read: typeof tables.read = async (...part) => {
    const overtake = onRead;
    onRead = async () => {};
    await overtake();
    return await tables.read(...part);
  };
  const { store } = createStore({ sql, storage: { ...tables, read } });
  await addTable(store, "a", "lost");
  await damageBlock(store);
  onRead = async () => {
    await store.put("a", "newer");
    if (isFlushed) await store.lsm.flush();
  };
  expect(await restore(store, "a")).toMatchObject({ kind: "refused" });
  expect(await store.get("a")).toBe("newer");
});

it("prefers a readable value that is newer than the backup, and keeps its expiry", async () => {
  const { store, time } = createStore();
  time.nowMs = BACKUP_AT_MS + 1_000;
  await addTable(store, "a", "newer", 5_000);
  await addTable(store, "a", "lost");
  await damageBlock(store);
  time.nowMs += 4_000;
  await restore(store, "a");
  expect(await store.get("a")).toBe("newer");
  time.nowMs += 1_000;
  expect(await store.get("a")).toBeNull();
});

it("saves a current value that only the cache still has, even if it is older than the backup", async () => {
  const { store } = createStore();
  await addTable(store, "a", "outdated");
  await addTable(store, "a", "cached");
  await store.get("a");
  await damageBlock(store);
  expect(await store.get("a")).toBe("cached");
  await restore(store, "a");
  await dropDamage(store);
  expect(await store.get("a")).toBe("cached");
});

it("works while damage has stalled all other writes", async () => {
  const { store } = createStore();
  await addTable(store, "a", "lost");
  await damageBlock(store);
  for (let tables = 1; tables < 20; tables += 1) await addTable(store, "b", "current");
  await store.runUntilIdle();
  expect(await store.put("b", "stalled")).toMatchObject({ kind: "stalled" });
  for (const key of ["a", "b", "c"]) await restore(store, key);
  await dropDamage(store);
  expect((await store.list("", null, 10)).join(" ")).toBe("a,backup b,current c,backup");
});

it("does not hide a table that a later version wrote", async () => {
  const { store } = createStore();
  await addTable(store, "a", "intact");
  await editNewestTable(store, (bytes, indexAt) => {
    const index = new ByteWriter(bytes.length);
    index.bytes(bytes.slice(indexAt, -4).with(0, 99));
    bytes.set(withChecksum(index), indexAt);
  });
  await expect(restore(store.restarted(), "a")).rejects.toThrow("a later version");
});
