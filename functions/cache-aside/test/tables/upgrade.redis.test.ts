import { beforeAll, describe, expect, inject, it } from "vitest";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { encodeEntry } from "../../entry.ts";
import { loadItem } from "../../postgres/items.ts";
import { dataKey, type ItemRef } from "../../redis/keys.ts";
import { createArrivals } from "../arrivals.ts";
import { itemsOf } from "../names.ts";
import { createWholeWorker } from "../whole-worker.ts";
import { ALLOW_CHANGES, EARLIER_SCHEMA, REFUSE_CHANGES } from "./legacy-schema.ts";

const named = itemsOf("upgrade");

const { postgres: stores } = useTestStores("postgres");

beforeAll(async () => {
  await isolate().postgres.query(EARLIER_SCHEMA, []);
});

/** Uses a new isolate, because an isolate that has just created the tables does not migrate again for a while. */
const isolate = () => createArrivals({ redis: inject("redis"), databaseUrl: stores.databaseUrl });
const worker = () => createWholeWorker({ redis: inject("redis"), postgres: stores });

const versionOf = async (item: ItemRef) =>
  (await loadItem(isolate().postgres, item, 10_000))?.version;

/**
 * Reverts the database to format 1, which had no triggers and different function names. The port strips `edge_kv_` here
 * and below, as it does for every statement on legacy tables.
 */
const FORMAT_1 = `DO $do$ BEGIN
  DROP TRIGGER edge_kv_items_changed ON edge_kv_items;
  DROP TRIGGER edge_kv_items_inserted ON edge_kv_items;
  DROP FUNCTION edge_kv_items_new_version, edge_kv_items_write_v5;
  ALTER TABLE edge_kv_items DROP COLUMN rejections;
END $do$`;

/** A long transaction that writes items. */
const LOCK = `DO $do$ BEGIN
  LOCK TABLE edge_kv_items IN ROW EXCLUSIVE MODE;
  PERFORM pg_sleep(60);
END $do$`;
const LOCKING =
  "FROM pg_locks WHERE relation = 'edge_kv_items'::regclass AND mode = 'RowExclusiveLock'";

describe("tables created by an earlier version", () => {
  const upgrades = {
    "the first write": () => isolate().written(named("other")),
    "the first read": () => versionOf(named("other")),
  };

  it.each(Object.entries(upgrades))(
    "keep their items and versions when %s migrates them",
    async (_, upgrade) => {
      const { postgres, written, storedValue } = isolate();
      const item = named("earlier");
      const { version } = await written(item, { value: "1" });
      await postgres.query(FORMAT_1, []);
      await upgrade();
      expect([await storedValue(item), await versionOf(item)]).toEqual(["1", version]);
      await postgres.query("UPDATE edge_kv_items SET value = '2' WHERE id = $1", [item.id]);
      expect(await versionOf(item)).not.toBe(version);
    },
  );

  it("serve reads while they cannot be migrated, and writes explain what to do", async () => {
    await worker().put("refused", "1");
    const { postgres } = isolate();
    await postgres.query(FORMAT_1, []);
    await postgres.query(REFUSE_CHANGES, []);
    const { get, put } = worker();
    const [read, written, none] = [
      await get("refused"),
      await put("refused", "2"),
      await get("refused-none"),
    ];
    await postgres.query(ALLOW_CHANGES, []);
    expect([read.status, read.text, none.status]).toEqual([200, "1", 404]);
    expect([written.status, JSON.parse(written.text)]).toEqual([
      503,
      expect.objectContaining({
        code: "postgres_unavailable",
        outcome: "not_applied",
        detail: expect.stringContaining("run functions/cache-aside/postgres/schema.sql"),
      }),
    ]);
    expect((await worker().put("refused", "2")).status).toBe(200);
  });

  it("serve reads while another transaction has locked them", async () => {
    await worker().put("locked", "1");
    const { postgres } = isolate();
    await postgres.query(FORMAT_1, []);
    const locking = postgres.query(LOCK, []).catch(() => {});
    await expect.poll(() => postgres.query(`SELECT pid ${LOCKING}`, [])).toHaveLength(1);
    const { status, text } = await worker().get("locked");
    await postgres.query(`SELECT pg_cancel_backend(pid) ${LOCKING}`, []);
    await locking;
    expect([status, text]).toEqual([200, "1"]);
  });

  it("are also migrated by a read that refreshes a cached item in the background", async () => {
    await worker().put("renewed", "1");
    const { postgres, stores: direct } = isolate();
    const loadedAtMs = Date.now() - 70_000;
    const stale = { version: "1", value: "1", loadedAtMs, freshUntilMs: Date.now() - 1, loadMs: 1 };
    const key = dataKey({ instance: "routes", tenant: "test", id: "renewed" });
    await direct.redis.command(["SET", key, encodeEntry(stale)]);
    await postgres.query(FORMAT_1, []);
    expect((await worker().get("renewed")).headers.get("Cache-Status")).toContain("fwd=stale");
    const [row] = await postgres.query(
      "SELECT to_regprocedure('edge_kv_items_new_version()') IS NOT NULL AS made",
      [],
    );
    expect(row).toEqual({ made: "t" });
  });
});
