import { Client } from "pg";
import { beforeAll, describe, expect, it } from "vitest";
import { temporaryPostgres } from "../../../../local/stack/neon-http/test/temporary-postgres.ts";
import { useStarted } from "../../../../local/testing/stores/use-test-stores.ts";
import type { PostgresPort, PostgresRow } from "../../../../shared/postgres/port.ts";
import { listItems } from "../../postgres/item-list.ts";
import schema from "../../postgres/schema.sql";

const server = useStarted(temporaryPostgres, (started) => started.dispose());

async function connect(database: string): Promise<Client> {
  const client = new Client({
    connectionString: server.connectionString({ user: "local", database }),
    types: { getTypeParser: () => (text: string) => text },
  });
  await client.connect();
  return client;
}

/** Older versions of macOS have no such locale. */
const C_UTF8 = process.platform === "linux" ? "C.UTF-8" : "C";
const LIBC = `LOCALE_PROVIDER libc LOCALE '${C_UTF8}'`;
/** Reports libc's locale, but sorts in Danish, where `aa` comes after `z`. */
const ICU = `LOCALE_PROVIDER icu ICU_LOCALE 'da' LOCALE '${C_UTF8}'`;

const IDS = "a A a- a-1 a_ a1 aa aab ab Ab aB abc Abd abe az a~ a~~ b z".split(" ");
const FILLER_COUNT = 3_000;

describe.each([
  { name: "builtin", options: "", column: "default", isBounded: true },
  { name: "libc", options: LIBC, column: "default", isBounded: true },
  { name: "icu", options: ICU, column: "default", isBounded: false },
  { name: "icu_column", options: LIBC, column: "unicode", isBounded: false },
  { name: "c_column", options: ICU, column: "C", isBounded: true },
])("a list by prefix with the collation $name", ({ name, options, column, isBounded }) => {
  let client: Client;
  const postgres: PostgresPort = {
    query: async (text, values) => (await client.query<PostgresRow>(text, [...values])).rows,
  };
  const list = (prefix: string, { after = "", limit = 20 } = {}) =>
    listItems(postgres, { instance: "test", tenant: "app", prefix, after, limit, ids: "" }, 30_000);

  beforeAll(async () => {
    const admin = await connect("local");
    await admin.query(`CREATE DATABASE ${name} TEMPLATE template0 ${options}`);
    await admin.end();
    client = await connect(name);
    await client.query(schema);
    // Shuffled rows and a role under row-level security make the index less attractive to the planner.
    await client.query(`ALTER TABLE edge_kv_items ALTER id TYPE text COLLATE "${column}";
      INSERT INTO edge_kv_items (instance, tenant, id, value, version, updated_at)
        SELECT 'test', 'app', id, '1', 1, now()
        FROM unnest('{${IDS}}' || ARRAY(SELECT 'user' || 1000 + n FROM generate_series(1, ${FILLER_COUNT}) n)) id
        ORDER BY md5(id);
      UPDATE edge_kv_items SET value = NULL, deleted_at = now() WHERE id = 'abc' OR id LIKE 'user26%';
      ANALYZE edge_kv_items; SET ROLE pg_read_all_data`);
    return () => client.end();
  });

  it("returns every match in the database's order, page by page", async () => {
    const { rows } = await client.query<{ id: string }>(
      "SELECT id FROM edge_kv_items WHERE deleted_at IS NULL ORDER BY id",
    );
    for (const prefix of [...IDS, "ac", "user259", "~", "%", "é"]) {
      const listed: string[] = [];
      for (let after: string | null = ""; after !== null;) {
        const page = await list(prefix, { after, limit: 3 });
        listed.push(...page.items.map(({ id }) => id));
        after = page.next;
      }
      expect(listed, prefix).toEqual(
        rows.map(({ id }) => id).filter((id) => id.startsWith(prefix)),
      );
    }
  });

  it(`reads ${isBounded ? "only its page" : "each row at most once"}`, async () => {
    const rowsRead = async () => {
      const { rows } = await client.query<{ count: string }>(
        "SELECT seq_tup_read + idx_tup_fetch AS count FROM pg_stat_xact_user_tables WHERE relname = 'edge_kv_items'",
      );
      return Number(rows[0]?.count);
    };
    // Postgres flushes these counters only between transactions.
    await client.query("BEGIN");
    for (const [prefix, count] of Object.entries({ user259: 10, user2: 20, none: 0, "": 20 })) {
      const before = await rowsRead();
      expect((await list(prefix)).items).toHaveLength(count);
      const skipped = (await rowsRead()) - before - count;
      expect(skipped, prefix).toBeGreaterThan(0);
      expect(skipped, prefix).toBeLessThan(5 + (isBounded ? 0 : FILLER_COUNT + IDS.length));
    }
    await client.query("COMMIT");
  });
});
