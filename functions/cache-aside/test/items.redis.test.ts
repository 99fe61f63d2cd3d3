import { describe, inject, it } from "vitest";
import { NAME } from "../../../shared/kernel/name-rule.ts";
import type { PostgresPort } from "../../../shared/postgres/port.ts";
import { processOutbox } from "../outbox.ts";
import { listItems } from "../postgres/item-list.ts";
import { loadItem } from "../postgres/items.ts";
import type { ItemRef } from "../redis/keys.ts";
import { createArrivals } from "./arrivals.ts";
import { itemsOf } from "./names.ts";

const addresses = { redis: inject("redis"), databaseUrl: inject("postgres").databaseUrl };
const { stores, postgres, arrive, written, storedValue } = createArrivals(addresses);
const named = itemsOf("items");

describe("a write", () => {
  it("creates, replaces and deletes an item, each time with a higher version", async ({
    expect,
  }) => {
    const item = named("life");
    expect(await storedValue(item)).toBeNull();
    const first = await written(item, { value: '{"a": 1}' });
    const second = await written(item, { value: "[]" });
    const removed = await arrive(item, { value: null });
    const third = await written(item, { value: "3" });
    expect([first, second, third].map(({ isCreated }) => isCreated)).toEqual([true, false, true]);
    expect(removed).toMatchObject({ kind: "deleted", version: expect.any(String) });
    const versions = [first, second, removed, third].map((r) =>
      Number("version" in r && r.version),
    );
    expect(versions).toEqual([...versions].sort((a, b) => a - b));
    expect(new Set(versions).size).toBe(4);
    expect(await storedValue(item)).toBe("3");
  });

  it("keeps the JSON text as it was sent", async ({ expect }) => {
    const item = named("verbatim");
    const texts = [
      '  { "b" : 1.0, "a" : 1e400 , "a":2 }  ',
      '"\\u0000 \\ud800 \u2028 \u{1f600} \\/"',
      "null",
      "12345678901234567890.10",
      `${"[".repeat(100)}${"]".repeat(100)}`,
      JSON.stringify("x".repeat(256 * 1024 - 2)),
    ];
    for (const text of texts) {
      await written(item, { value: text });
      expect(await storedValue(item)).toBe(text);
    }
  });

  it("isolates the items of different tenants and instances", async ({ expect }) => {
    const item = named("apart");
    await written(item);
    expect(await storedValue({ ...item, tenant: "other" })).toBeNull();
    expect(await storedValue({ ...item, instance: "other" })).toBeNull();
  });

  it("that deletes a missing item returns 'deleted' without a version", async ({ expect }) => {
    expect(await arrive(named("nothing"), { value: null })).toMatchObject({
      kind: "deleted",
      version: null,
    });
  });
});

describe("a condition", () => {
  it("is checked against the current item, and a rejection returns its version", async ({
    expect,
  }) => {
    const item = named("conditions");
    const absent = { kind: "absent" } as const;
    const exists = { kind: "exists" } as const;
    const refused = { kind: "refused", isReplayed: false };
    expect(await arrive(item, { condition: exists })).toEqual({ ...refused, version: null });
    const { version } = await written(item, { condition: absent });
    expect(await arrive(item, { condition: absent })).toEqual({ ...refused, version });
    const next = await written(item, { condition: { kind: "version", version } });
    const stale = await arrive(item, { value: null, condition: { kind: "version", version } });
    expect(stale).toEqual({ ...refused, version: next.version });
    await arrive(item, { value: null, condition: exists });
    const gone = await arrive(item, { condition: { kind: "version", version: next.version } });
    expect(gone).toEqual({ ...refused, version: null });
    expect(await arrive(item, { condition: { kind: "version", version: "x" } })).toEqual(gone);
  });

  it("lets exactly one of many concurrent creations pass", async ({ expect }) => {
    const item = named("creations");
    const replies = await Promise.all(
      Array.from({ length: 20 }, () => arrive(item, { condition: { kind: "absent" } })),
    );
    expect(replies.filter(({ kind }) => kind === "written")).toHaveLength(1);
    expect(replies.filter(({ kind }) => kind === "refused")).toHaveLength(19);
  });
});

describe("a duplicate write", () => {
  it("gets the first result, and does not undo a newer write", async ({ expect }) => {
    const item = named("again");
    const first = await written(item, { value: "1", key: "k" });
    await written(item, { value: "2" });
    expect(await arrive(item, { value: "1", key: "k" })).toEqual({ ...first, isReplayed: true });
    expect(await storedValue(item)).toBe("2");
  });

  it("is rejected again if the original was rejected, even if there is no item", async ({
    expect,
  }) => {
    const item = named("refused-again");
    const condition = { kind: "exists" } as const;
    const refused = { kind: "refused", version: null };
    const first = await arrive(item, { key: "k", condition });
    expect(first).toEqual({ ...refused, isReplayed: false });
    await written(item);
    const second = await arrive(item, { key: "k", condition });
    expect(second).toEqual({ ...refused, isReplayed: true });
  });

  it("is not reported as a replay to the request that it belongs to", async ({ expect }) => {
    const item = named("own-answer");
    for (const key of ["k", null]) {
      const first = await written(item, { key, nonce: "n" });
      expect(await written(item, { key, nonce: "n" })).toEqual(first);
      expect(first.isReplayed).toBe(false);
    }
  });

  it("deletes nothing if the first copy found nothing to delete", async ({ expect }) => {
    const item = named("delete-again");
    await arrive(item, { value: null, key: "k" });
    await written(item, { value: "2" });
    expect(await arrive(item, { value: null, key: "k" })).toMatchObject({ version: null });
    expect(await storedValue(item)).toBe("2");
  });

  it("is a mismatch with another body, and changes nothing", async ({ expect }) => {
    const item = named("mismatch");
    await written(item, { value: "1", key: "k" });
    expect(await arrive(item, { value: "2", key: "k" })).toEqual({ kind: "mismatch" });
    expect(await storedValue(item)).toBe("1");
  });

  it("is rejected after its expiry, with the store's time", async ({ expect }) => {
    const item = named("late");
    await written(item, { value: "2" });
    const before = Date.now();
    const reply = await arrive(item, { value: "1", expiresInMs: 0 });
    expect(reply).toEqual({ kind: "expired", storeNowMs: expect.any(Number) });
    expect(reply.kind === "expired" && reply.storeNowMs).toBeGreaterThanOrEqual(before);
    expect(await storedValue(item)).toBe("2");
  });

  it("is rejected if its expiry is too far ahead", async ({ expect }) => {
    const item = named("ahead");
    expect((await arrive(item, { expiresInMs: 14_500 })).kind).toBe("expired");
    expect((await arrive(item, { expiresInMs: 13_500 })).kind).toBe("written");
  });
});

describe("tombstones", () => {
  it("are deleted once no copy of a write can still arrive, but items never are", async ({
    expect,
  }) => {
    const item = itemsOf("collect");
    const [dead, alive] = [item("dead"), item("alive")];
    await written(dead);
    await arrive(dead, { value: null });
    await written(alive);
    const left = async () => {
      const count =
        "SELECT count(*) AS n FROM edge_kv_items WHERE instance = $1 AND deleted_at IS NOT NULL";
      return Number((await postgres.query(count, [dead.instance]))[0]?.["n"]);
    };
    await processOutbox(stores, dead.instance, []);
    await processOutbox(stores, "another instance", [], { tombstoneTtlMs: 0 });
    expect(await left()).toBe(1);
    await processOutbox(stores, dead.instance, [], { tombstoneTtlMs: 0 });
    expect(await left()).toBe(0);
    expect(await storedValue(alive)).toBe("1");
    expect(await written(dead)).toMatchObject({ isCreated: true });
  });
});

const versionOf = async (item: ItemRef) => (await loadItem(postgres, item, 10_000))?.version;

describe("a value that another program writes with SQL", () => {
  const place = "instance = $1 AND tenant = $2 AND id = $3";
  const at = ({ instance, tenant, id }: ItemRef) => [instance, tenant, id];

  it("gets a new version", async ({ expect }) => {
    const item = named("by-sql");
    const { version } = await written(item, { value: '{"price":100}' });
    await postgres.query(
      `UPDATE edge_kv_items SET value = '{"price":80}' WHERE ${place}`,
      at(item),
    );
    const changed = await versionOf(item);
    expect(changed).not.toBe(version);
    const condition = { kind: "version", version } as const;
    expect(await arrive(item, { value: "1", condition })).toMatchObject({
      kind: "refused",
      version: changed,
    });
    expect(await storedValue(item)).toBe('{"price":80}');
  });

  it("gets a new version when its row is deleted and reinserted", async ({ expect }) => {
    const item = named("inserted-by-sql");
    const { version } = await written(item, { value: "1" });
    await postgres.query(`DELETE FROM edge_kv_items WHERE ${place}`, at(item));
    await postgres.query(
      "INSERT INTO edge_kv_items (instance, tenant, id, value, version, updated_at) VALUES ($1, $2, $3, '2', $4, now())",
      [...at(item), version],
    );
    expect(await storedValue(item)).toBe("2");
    expect(await versionOf(item)).not.toBe(version);
  });

  it("gets a new version regardless of that program's search path and privileges", async ({
    expect,
  }) => {
    const item = named("by-a-stranger");
    const { version } = await written(item, { value: "1" });
    await postgres.query(
      `DO $do$ BEGIN
        IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'items_editor') THEN CREATE ROLE items_editor; END IF;
        GRANT SELECT, UPDATE ON edge_kv_items TO items_editor;
        SET LOCAL ROLE items_editor;
        SET LOCAL search_path = pg_catalog;
        UPDATE public.edge_kv_items SET value = '2' WHERE instance = '${item.instance}' AND id = '${item.id}';
      END $do$`,
      [],
    );
    expect(await versionOf(item)).not.toBe(version);
  });

  it("keeps its version when only the write records change", async ({ expect }) => {
    const item = named("ops-only");
    const { version } = await written(item, { value: "1" });
    await arrive(item, { value: "2", condition: { kind: "absent" } });
    expect(await versionOf(item)).toBe(version);
  });
});

describe("a list of items", () => {
  const options = { timeoutMs: 10_000 };
  const first = { after: "", prefix: "", limit: 100, ids: NAME.source };
  const insert = `INSERT INTO edge_kv_items (instance, tenant, id, value, version, updated_at)
    SELECT $1, $2, id, to_json(value), 1, now() FROM unnest($3::text[]) AS id,
      (SELECT string_agg(md5(n::text), '') AS value FROM generate_series(1, $4::int) AS n) AS one`;

  it("omits rows with invalid ids that another program has written", async ({ expect }) => {
    const { instance, tenant } = itemsOf("foreign")("");
    const ids = ["..", 'a"b', "a b", "b", "c.d~e:f@g-", "x".repeat(129), "é"];
    await postgres.query(insert, [instance, tenant, ids, 1], options);
    const { items } = await listItems(postgres, { instance, tenant, ...first }, 10_000);
    expect(items.map(({ id }) => id)).toEqual(["b", "c.d~e:f@g-"]);
  });

  it("reads few values that it does not return", async ({ expect }) => {
    const { instance, tenant } = itemsOf("large")("");
    const ids = Array.from({ length: 100 }, (_, n) => `item-${100 + n}`);
    await postgres.query(insert, [instance, tenant, ids, 8_000], options);
    const blocks: number[] = [];
    const explaining: PostgresPort = {
      async query(text, ...more) {
        const plan = await postgres.query(`EXPLAIN (ANALYZE, FORMAT JSON) ${text}`, ...more);
        const [{ Plan: used }] = JSON.parse(plan[0]?.["QUERY PLAN"] ?? "");
        blocks.push(used["Shared Hit Blocks"] + used["Shared Read Blocks"]);
        return await postgres.query(text, ...more);
      },
    };
    for (const limit of [16, 100]) {
      const page = await listItems(explaining, { instance, tenant, ...first, limit }, 10_000);
      expect([page.items.length, page.next]).toEqual([16, "item-115"]);
    }
    await postgres.query("DELETE FROM edge_kv_items WHERE instance = $1", [instance]);
    expect(blocks).toHaveLength(2);
    const [few = 0, many = 0] = blocks;
    expect(many).toBeLessThan(1.5 * few);
  });
});
