import { beforeEach, expect, it, onTestFinished } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import { directPostgres } from "../../../../local/testing/stores/direct-stores.ts";
import { useStarted } from "../../../../local/testing/stores/use-test-stores.ts";
import { sleep } from "../../../../shared/kernel/time.ts";
import { createMigrationState, withAutoMigration } from "../../postgres/auto-migrate.ts";
import { TOO_MANY_OPS, UNEXPIRED_WRITES_MAX } from "../../postgres/items.ts";
import schema from "../../postgres/schema.sql";
import { writeItems } from "../../postgres/write-many.ts";
import schemaOf0160 from "./schema-0.16.0.sql";

const postgres = useStarted(directPostgres, (started) => started.close());
const sql = (text: string) => postgres.query(text, []);

// The first write of each test therefore migrates the tables.
beforeEach(async () => {
  await sql("DO $$ BEGIN DROP SCHEMA public CASCADE; CREATE SCHEMA public; END $$");
  await sql(schemaOf0160);
});

function write(ids: readonly string[], expiresAtMs = Date.now() + 13_000) {
  const attempts = { clock: Date.now, random: Math.random, sleep };
  const writes = {
    instance: "test",
    tenant: "app",
    items: ids.map((id) => ({ id, valueJson: "1" })),
    op: { id: crypto.randomUUID(), body: "hash", nonce: "nonce" },
    condition: { kind: "none" },
  } as const;
  const port = withAutoMigration(postgres, createMigrationState(), attempts);
  return writeItems(port, writes, { timeoutMs: 30_000, expiresAtMs });
}

/** The items that exist, and whose current version is in the outbox. */
const storedIds = async () => {
  const rows = await sql(`SELECT id FROM edge_kv_items JOIN edge_kv_items_outbox
    USING (instance, tenant, id, version) WHERE deleted_at IS NULL ORDER BY id`);
  return rows.map(({ id }) => id);
};

it("uses the function of format 22 for a role that cannot migrate the tables", async () => {
  spyOnLog("warn");
  await sql(schema);
  const role = `worker_${crypto.randomUUID().slice(0, 8)}`;
  await sql(`DO $$ BEGIN
    ALTER FUNCTION edge_kv_items_write_many_v2 RENAME TO edge_kv_items_write_many_v1;
    CREATE ROLE ${role};
    GRANT USAGE ON SCHEMA public TO ${role};
    GRANT ALL ON ALL TABLES IN SCHEMA public TO ${role};
    GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO ${role};
  END $$`);
  await sql(`SET ROLE ${role}`);
  onTestFinished(async () => void (await sql("RESET ROLE")));
  expect(await write(["a"])).toMatchObject([{ kind: "written" }]);
});

it("reports and remembers a new item that the user's trigger updates", async () => {
  await sql(schema);
  await sql(`DO $do$ BEGIN
    ALTER TABLE edge_kv_items ADD COLUMN search text;
    CREATE OR REPLACE FUNCTION index_item() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      UPDATE edge_kv_items SET search = value::text WHERE id = NEW.id AND id = 'a';
      RETURN NULL;
    END $$;
    CREATE TRIGGER index_item AFTER INSERT ON edge_kv_items FOR EACH ROW EXECUTE FUNCTION index_item();
  END $do$`);
  const created = { kind: "written", isCreated: true };
  expect(await write(["a", "b"])).toMatchObject([created, created]);
  expect(await sql("SELECT id FROM edge_kv_items WHERE ops::text LIKE '%written%'")).toHaveLength(
    2,
  );
});

it("writes the other items if one has too many writes", async () => {
  for (let count = 0; count < UNEXPIRED_WRITES_MAX; count += 1) await write(["busy"]);
  expect(await write(["new", "busy"])).toMatchObject([
    { kind: "written", isCreated: true },
    { kind: "failed", error: { storeCode: TOO_MANY_OPS, outcome: "not_applied" } },
  ]);
  expect(await storedIds()).toEqual(["busy", "new"]);
});

it("writes the other items if a new one violates the app's own constraint", async () => {
  await sql("ALTER TABLE edge_kv_items ADD CHECK (id <> 'b')");
  expect(await write(["c", "b", "a"])).toMatchObject([
    { kind: "written" },
    { kind: "failed", error: { storeCode: "23514" } },
    { kind: "written" },
  ]);
  expect(await storedIds()).toEqual(["a", "c"]);
});

it.for([-1, 600_000])("writes nothing with an expiry in %i ms", async (inMs) => {
  expect(await write(["a"], Date.now() + inMs)).toMatchObject([{ kind: "expired" }]);
  expect(await storedIds()).toEqual([]);
});

it("writes nothing if a slow item holds the others up until they have expired", async () => {
  await write(["slow"]);
  const expiresAtMs = Date.now() + 3_000;
  await sql(`CREATE FUNCTION hold_up() RETURNS trigger LANGUAGE plpgsql AS $$
    BEGIN PERFORM pg_sleep_until(to_timestamp(${expiresAtMs + 10} / 1000.0)); RETURN NEW; END $$`);
  await sql(`CREATE TRIGGER hold_up BEFORE UPDATE OF value ON edge_kv_items
    FOR EACH ROW EXECUTE FUNCTION hold_up()`);
  await expect(write(["new", "slow"], expiresAtMs)).rejects.toMatchObject({ storeCode: "40001" });
  expect(await storedIds()).toEqual(["slow"]);
});
