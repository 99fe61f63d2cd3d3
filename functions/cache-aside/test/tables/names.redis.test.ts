import { readFile } from "node:fs/promises";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { useTestStores } from "../../../../local/testing/stores/use-test-stores.ts";
import { neonDatabase } from "../../../../shared/postgres/neon.ts";
import schema from "../../postgres/schema.sql";
import { createService } from "../service.ts";
import { createWholeWorker } from "../whole-worker.ts";
import { ALLOW_CHANGES, EARLIER_SCHEMA, REFUSE_CHANGES } from "./legacy-schema.ts";

const CHANGELOG = new URL("../../../../CHANGELOG.md", import.meta.url);

const stores = useTestStores("redis", "postgres");

/** Acts as an unrelated application. */
function sql(text: string) {
  const { redis, postgres } = stores;
  const { traffic, attempts } = createService({ redis, ...postgres }).stores();
  return neonDatabase(postgres.databaseUrl, Date.now)
    .port({ traffic, deadline: attempts.deadline })
    .query(text, []);
}

const worker = () => createWholeWorker(stores);

const tables = async () => {
  const made = "relkind = 'r' AND relnamespace = 'public'::regnamespace";
  const rows = await sql(`SELECT relname FROM pg_class WHERE ${made} ORDER BY relname`);
  return rows.map((row) => row["relname"]);
};

beforeEach(async () => {
  await stores.direct.flushall();
  await sql(ALLOW_CHANGES);
  await sql("DO $$ BEGIN DROP SCHEMA public CASCADE; CREATE SCHEMA public; END $$");
});

describe("the tables of a new database", () => {
  const LIKE_OURS = "'routes' AS instance, 'test' AS tenant, 'b' AS id, 1::bigint AS version";
  const looksLike = {
    "of a shop": "1 AS id, 'cup' AS name",
    "that look like ours": `${LIKE_OURS}, '2'::json AS value, NULL::timestamptz AS deleted_at`,
  };
  it.each(Object.entries(looksLike))(
    "have their own names, next to `items` and `items_outbox` %s",
    async (_, row) => {
      await sql(`CREATE TABLE items AS SELECT ${row}`);
      await sql(`CREATE TABLE items_outbox AS SELECT ${LIKE_OURS}`);
      const { call, get, put } = worker();
      expect((await call("GET", "items")).text).toBe('{"items":[],"cursor":null}');
      expect((await put("a", "1")).status).toBe(201);
      expect((await get("a")).text).toBe("1");
      expect(await tables()).toEqual([
        "edge_kv_items",
        "edge_kv_items_outbox",
        "items",
        "items_outbox",
      ]);
      expect(await sql("SELECT FROM items")).toHaveLength(1);
    },
  );

  it("count as lost only if they existed before", async () => {
    const onEmptied = vi.fn();
    const service = createService({ redis: stores.redis, ...stores.postgres }, { onEmptied });
    const read = () => service.stores().postgres.query("SELECT FROM edge_kv_items", []);
    await read();
    expect(onEmptied).not.toHaveBeenCalled();
    await sql("DROP TABLE edge_kv_items");
    const again = read();
    await vi.waitFor(() => expect(onEmptied).toHaveBeenCalled(), 30_000);
    await sql(schema);
    await again;
    expect(onEmptied).toHaveBeenCalledOnce();
  });
});

describe("the tables created by an earlier version", () => {
  beforeEach(() => sql(EARLIER_SCHEMA));

  /** Writes as a Worker of that version, or a user with SQL, would. */
  const write = (id: string, value: string) =>
    sql(`INSERT INTO items (instance, tenant, id, value, version, updated_at)
      VALUES ('routes', 'test', '${id}', '${value}', 0, now())`);

  it("keep their names, and nothing is added to them", async () => {
    await write("a", "1");
    await sql(REFUSE_CHANGES);
    const { get, put, call } = worker();
    expect((await get("a")).text).toBe("1");
    // The isolate has now cached the table names.
    const before = stores.postgres.http.counters().requests;
    expect((await get("b")).status).toBe(404);
    expect(stores.postgres.http.counters().requests - before).toBe(1);
    expect((await put("b", "2")).status).toBe(201);
    expect(await sql("SELECT value FROM items WHERE id = 'b'")).toEqual([{ value: "2" }]);
    expect((await call("GET", "items")).text).toContain('"id":"a"');
    expect(await tables()).toEqual(["items", "items_outbox"]);
  });

  it("are not abandoned when another `items` table shadows them", async () => {
    await write("a", "1");
    await sql("DO $$ BEGIN CREATE SCHEMA shop; CREATE TABLE shop.items (id int); END $$");
    const hidden = sql(`DO $do$ BEGIN
      SET LOCAL search_path = shop, public;
      EXECUTE $text$${schema}$text$;
    END $do$`);
    await expect(hidden).rejects.toThrow();
    await sql("DROP SCHEMA shop CASCADE");
    expect(await tables()).toEqual(["items", "items_outbox"]);
  });

  it("can be renamed as documented", async () => {
    await write("a", "1");
    const page = await readFile(CHANGELOG, "utf8");
    const [rename = ""] = [...page.matchAll(/```sql\n([\s\S]*?)```/g)].map(
      ([, text = ""]) => `DO $rename$ BEGIN ${text} END $rename$`,
    );
    await sql(rename);
    await sql("CREATE TABLE items (id serial CONSTRAINT items_pkey PRIMARY KEY)");
    const { get, put } = worker();
    expect((await get("a")).text).toBe("1");
    expect((await put("a", "2")).status).toBe(200);
    expect(await sql("SELECT value FROM edge_kv_items")).toEqual([{ value: "2" }]);
  });
});
