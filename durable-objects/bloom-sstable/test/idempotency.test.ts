import { describe, it } from "vitest";
import { nodeSql } from "../../../local/testing/stores/node-sql.ts";
import { Corrupt } from "../corruption.ts";
import { decodeSingleCopy, parseChecksummedText } from "../rows/checksummed-text.ts";
import { damage, listCells } from "./filled-store.ts";
import { TestStore } from "./store.ts";

const START_MS = 1_000_000;

const CONTENT = { type: "", value: new Uint8Array(1) };
const ASKED = { content: CONTENT, expiresAtMs: START_MS + 5_000 };

const named = (id: string) => ({ id, body: "b", nonce: `${Math.random()}` });

function fenced({ lsm }: TestStore, number: number, key = "fenced") {
  const condition = { kind: "none", fence: { lock: "jobs/a", number } } as const;
  return lsm.write({ ...ASKED, key, op: named(`under ${number}`), condition });
}

function batch({ lsm }: TestStore, id = "a batch", isBrief = false) {
  const operations = [{ key: "b", content: CONTENT }];
  return lsm.writeBatch({ ...ASKED, operations, op: named(id), isBrief });
}

function write({ lsm }: TestStore) {
  return lsm.write({ ...ASKED, key: "a", op: named("a write"), condition: { kind: "none" } });
}

/** The results of these writes are remembered after a restart. Those of plain writes are in `table`. */
async function filled(table = "wal") {
  const store = new TestStore({ sql: nodeSql(), clock: () => START_MS });
  await fenced(store, 9);
  await batch(store);
  await write(store);
  if (table === "ops") await store.lsm.flush();
  return store;
}

const hasEntry = async (store: TestStore) => [
  await fenced(store, 8),
  await batch(store),
  await write(store),
];

const KNOWN = [
  { kind: "stale_fence", highest: 9 },
  { kind: "written", version: "2", isCreated: false, isReplayed: true },
  { kind: "written", version: "3", isCreated: true, isReplayed: true },
];

describe("the stored results of recent writes", () => {
  it.for([
    ["fences", "name"],
    ["fences", "known"],
    ["batches", "name"],
    ["batches", "known"],
    ["ops", "known"],
    ["wal", "known"],
  ] as const)(
    "survive a corrupted byte anywhere in %s.%s, which `verify` reports",
    async ([table, column], { expect }) => {
      let store = await filled(table);
      for (const [row, { bytes, write }] of listCells(store.sql, table, column).entries()) {
        for (const at of bytes.keys()) {
          const place = `row ${row}, byte ${at}`;
          write(bytes.with(at, (bytes[at] ?? 0) ^ 0x01));
          store = store.restarted();
          expect(await hasEntry(store), place).toEqual(KNOWN);
          const { corrupt } = await store.verify();
          expect(new Set(corrupt.map((found) => found.table)), place).toEqual(new Set([table]));
        }
        write(bytes);
      }
    },
  );

  it.for(["fences", "batches", "ops"])(
    "survive a flipped bit of until_ms in %s",
    async (table, { expect }) => {
      for (const bit of [0, 10, 19, 20, 40]) {
        const store = await filled(table);
        const flipped = "(until_ms | ?1) - (until_ms & ?1)";
        const row = table === "ops" ? "TRUE" : "copy = 1";
        store.sql.run(`UPDATE ${table} SET until_ms = ${flipped} WHERE ${row}`, 2 ** bit);
        expect(await hasEntry(store.restarted()), `bit ${bit}`).toEqual(KNOWN);
      }
    },
  );
});

describe("a store of an earlier version", () => {
  it("still recognizes retries of writes that are not in the log", async ({ expect }) => {
    const store = await filled();
    const texts = store.sql.all<{ known: string }>("SELECT known FROM wal WHERE known <> ''");
    for (const { known } of texts) {
      store.sql.run("INSERT INTO ops (until_ms, known) VALUES (?, ?)", START_MS + 65_000, known);
    }
    store.sql.run("ALTER TABLE wal DROP COLUMN known");
    const next = store.restarted();
    expect(await hasEntry(next)).toEqual(KNOWN);
    await next.lsm.flush();
    expect(await hasEntry(next.restarted())).toEqual(KNOWN);
  });

  it("still recognizes retries of writes that were saved without checksums", async ({ expect }) => {
    const store = await filled("ops");
    for (const [table, name] of [
      ["fences", "key"],
      ["batches", "id"],
    ] as const) {
      const rows = store.sql.all<{ name: string; until_ms: number; known: string }>(
        `SELECT * FROM ${table} WHERE copy = 0`,
      );
      store.sql.run(`DROP TABLE ${table}`);
      store.sql.run(
        `CREATE TABLE ${table} (${name} TEXT PRIMARY KEY, until_ms INTEGER, known TEXT)`,
      );
      for (const row of rows) {
        const { text } = decodeSingleCopy<{ text: string }>(row.known) ?? { text: "" };
        store.sql.run(`INSERT INTO ${table} VALUES (?, ?, ?)`, row.name, row.until_ms, text);
      }
    }
    for (const { bytes, write } of listCells(store.sql, "ops", "known")) {
      const text = parseChecksummedText<string>(new TextDecoder().decode(bytes)) ?? "";
      write(new TextEncoder().encode(text));
    }
    const next = store.restarted();
    expect(await hasEntry(next)).toEqual(KNOWN);
    expect((await next.verify()).corrupt).toEqual([]);
  });
});

describe("verify", () => {
  it("checks many batches in several calls, and then the tables", async ({ expect }) => {
    const first = await filled();
    const batches = Array.from({ length: 1_500 }, (_, at) => batch(first, `batch ${at}`));
    await Promise.all(batches);
    await first.lsm.flush();
    damage(first.sql, "batches", "known", 2_500);
    let nowMs = START_MS;
    const store = first.restarted({ clock: () => (nowMs += 2_000) });
    const found: string[] = [];
    let [calls, blocks, after]: [number, number, string | null] = [0, 0, ""];
    while (after !== null) {
      const verified = await store.lsm.verify(after);
      found.push(...verified.corrupt.map(({ table }) => table));
      [calls, blocks, after] = [calls + 1, blocks + verified.blocks, verified.after];
    }
    expect(found).toEqual(["batches"]);
    expect(calls).toBeGreaterThan(2);
    expect(blocks).toBeGreaterThan(0);
  });
});

describe("a fencing token", () => {
  it("is not read from a row whose name is damaged", async ({ expect }) => {
    const store = await filled();
    store.sql.run("UPDATE fences SET name = 'other' WHERE copy = 0");
    expect(await fenced(store, 8, "other")).toMatchObject({ kind: "written" });
  });

  it("is retained for more than a day if the deleted key is written again", async ({ expect }) => {
    let nowMs = START_MS;
    const store = new TestStore({ sql: nodeSql(), clock: () => nowMs });
    await fenced(store, 9);
    for (const text of [null, "1"]) await store.put("fenced", text);
    nowMs += 25 * 60 * 60_000;
    await store.put("other", "1");
    const condition = { kind: "none", fence: { lock: "jobs/a", number: 8 } } as const;
    expect((await store.write({ key: "fenced", text: "2", condition })).kind).toBe("stale_fence");
  });
});

describe("a retried write", () => {
  it("gets the original result, even if its key or its fencing tokens are damaged", async ({
    expect,
  }) => {
    const store = new TestStore({ sql: nodeSql(), clock: () => START_MS });
    const create = ({ lsm }: TestStore) =>
      lsm.write({ ...ASKED, key: "new", op: named("create"), condition: { kind: "absent" } });
    const [created, guarded] = [await create(store), await fenced(store, 9)];
    damage(store.sql, "wal", "bytes", 0);
    for (const row of [0, 1]) damage(store.sql, "fences", "known", row);
    const next = store.restarted();
    expect(await create(next)).toEqual({ ...created, isReplayed: true });
    expect(await fenced(next, 9)).toEqual({ ...guarded, isReplayed: true });
  });
});

describe("a retried batch", () => {
  for (const [time, isBrief, minutes] of [
    ["a minute", true, 1],
    ["a day", false, 24 * 60],
  ] as const) {
    it(`gets the original result for ${time}, also after a restart`, async ({ expect }) => {
      let nowMs = START_MS;
      const first = new TestStore({ sql: nodeSql(), clock: () => nowMs });
      const again = (store: TestStore) => batch(store, "b", isBrief);
      const [written, copy] = await Promise.all([again(first), again(first)]);
      expect(copy).toEqual({ ...written, isReplayed: true });
      nowMs = ASKED.expiresAtMs + minutes * 60_000;
      const next = first.restarted({ clock: () => nowMs });
      expect(await again(next)).toEqual(copy);
      // A Worker of another version does not specify a retention.
      expect(await batch(next, "b")).toEqual(copy);
      nowMs += 1;
      expect(await again(next)).toMatchObject({ kind: "expired" });
    });
  }
});

describe("the conditions of a batch", () => {
  const ifAbsent = (
    { lsm }: TestStore,
    key: string,
    id: string,
    expiresAtMs = ASKED.expiresAtMs,
  ) => {
    const operations = [{ key, content: CONTENT, condition: { kind: "absent" } } as const];
    return lsm.writeBatch({ operations, expiresAtMs, op: { id, body: key, nonce: `n.${key}` } });
  };

  it("may change after a rejection, until a batch with this Idempotency-Key is applied", async ({
    expect,
  }) => {
    let nowMs = START_MS;
    const store = new TestStore({ sql: nodeSql(), clock: () => nowMs });
    await store.put("taken", "1");
    // This write is retained longer, so that the rejection is still in memory after it has expired.
    await ifAbsent(store, "taken", "late", START_MS + 600_000);
    const together = await Promise.all([
      ifAbsent(store, "taken", "once"),
      ifAbsent(store, "free", "once"),
    ]);
    expect(together).toMatchObject([{ kind: "refused" }, { kind: "written" }]);
    await store.put("taken", null);
    nowMs += 120_000;
    expect(await ifAbsent(store, "taken", "once", nowMs + 1)).toEqual({ kind: "mismatch" });
  });

  it("treat an expired value as absent, even in a table", async ({ expect }) => {
    let nowMs = START_MS;
    const store = new TestStore({ sql: nodeSql(), clock: () => nowMs });
    await store.write({ key: "a", text: "1", ttlMs: 1_000 });
    await store.lsm.flush();
    expect(await ifAbsent(store, "a", "early")).toMatchObject({ kind: "refused" });
    nowMs += 1_000;
    expect(await ifAbsent(store, "a", "late")).toMatchObject({ kind: "written" });
  });
});

describe("when both rows are damaged", () => {
  it("for a fencing token, fenced writes are rejected until a day after a delete", async ({
    expect,
  }) => {
    const first = await filled();
    for (const row of [0, 1]) damage(first.sql, "fences", "known", row);
    let nowMs = START_MS;
    const store = first.restarted({ clock: () => nowMs });
    const results = await Promise.allSettled([fenced(store, 10), store.put("other", "1")]);
    expect(results.map(({ status }) => status)).toEqual(["rejected", "fulfilled"]);
    await expect(fenced(store, 10)).rejects.toThrow(Corrupt);
    await store.put("fenced", "2");
    await store.put("fenced", null);
    nowMs += 25 * 60 * 60_000;
    await store.put("other", "2");
    const condition = { kind: "none", fence: { lock: "jobs/a", number: 1 } } as const;
    expect((await store.write({ key: "fenced", text: "3", condition })).kind).toBe("written");
  });

  it("for a batch, a retry of the batch is rejected", async ({ expect }) => {
    const first = await filled();
    for (const row of [0, 1]) damage(first.sql, "batches", "known", row);
    await expect(batch(first.restarted())).rejects.toThrow(Corrupt);
  });
});
