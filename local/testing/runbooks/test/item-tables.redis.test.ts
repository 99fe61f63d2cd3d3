import { Client } from "pg";
import { readRepositoryFile } from "../../rules/repository-files.ts";
import { retrying } from "../database-changes.ts";
import { type Deployment, mainRedis } from "../deployment.ts";
import { it, rehearse } from "../rehearse.ts";
import { KEYS, readKeys, writeKeys } from "../sample-keys.ts";

/** Deploys an app with items, and returns a function that runs SQL as the owner of its database. */
async function startItems(app: Deployment) {
  const { databaseUrl } = await app.startPostgres();
  await app.deploy({ ...mainRedis(await app.startRedis()), DATABASE_URL: databaseUrl });
  return async (statements: string) => {
    const client = new Client({ connectionString: databaseUrl });
    await client.connect();
    const results = await client.query(statements).finally(() => client.end());
    return [results].flat().at(-1)?.rows;
  };
}

rehearse("databases.md", "Row-level security", (page) => {
  it("hides old tables from the Data API, but not from others", async ({ app, expect }) => {
    const sql = await startItems(app);
    await sql(readRepositoryFile("functions/cache-aside/test/tables/schema-0.7.0.sql"));
    await sql(`CREATE ROLE authenticated; CREATE ROLE reports;
      GRANT ALL ON ALL TABLES IN SCHEMA public TO authenticated, reports`);
    expect(await sql(page.command("pg_tables"))).toEqual([]);

    const items = retrying(app.client().items);
    await writeKeys(items, "new");
    const visibleTo = (role: string) => sql(`SET ROLE ${role}; SELECT id FROM edge_kv_items`);
    expect(await sql(page.command("pg_tables"))).toHaveLength(2);
    expect(await visibleTo("authenticated")).toEqual([]);
    expect(await visibleTo("reports")).toHaveLength(KEYS.length);
    expect(await readKeys(items)).toEqual({ new: KEYS.length });
  });
});

rehearse("databases.md", "Names in Postgres", () => {
  it("recreates a dropped sequence with the next write", async ({ app, expect }) => {
    const sql = await startItems(app);
    const { items } = app.client();
    await retrying(items).set("stock", "first");
    // An isolate that has just created the tables would wait ten seconds before it changes them again.
    await app.deploy();
    await sql("DROP SEQUENCE edge_kv_items_version");
    const update = () => sql("UPDATE edge_kv_items SET value = '1' RETURNING id");
    await expect(update()).rejects.toThrow("edge_kv_items_version");

    await items.set("stock", "second");
    expect(await update()).toEqual([{ id: "stock" }]);
  });
});
