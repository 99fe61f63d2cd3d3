import { type NeonQueryFunction, neon, neonConfig } from "@neondatabase/serverless";
import type { Env, Product } from "./shop.ts";

const UNDEFINED_TABLE = "42P01";

/** Connects to Neon, or to the local Postgres in development. */
export function database({ DATABASE_URL }: Env) {
  if (DATABASE_URL.includes("@127.0.0.1:")) {
    neonConfig.fetchEndpoint = (host, port) => `http://${host}:${port}/sql`;
  }
  return neon(DATABASE_URL);
}

/** Creates the tables on first use, to keep the example short. A real shop would run migrations. */
export async function loadProducts(env: Env) {
  const sql = database(env);
  const select = async () => (await sql`SELECT * FROM products ORDER BY name`) as Product[];
  return await select().catch(async (error) => {
    if (error.code !== UNDEFINED_TABLE) throw error;
    await createTables(sql);
    return await select();
  });
}

function createTables(sql: NeonQueryFunction<false, false>) {
  return sql.transaction([
    // Concurrent CREATE TABLE statements can fail, even with IF NOT EXISTS.
    sql`SELECT pg_advisory_xact_lock(hashtext('shop'))`,
    sql`CREATE TABLE IF NOT EXISTS products (
      sku text PRIMARY KEY, name text NOT NULL, cents integer NOT NULL CHECK (cents > 0))`,
    sql`CREATE TABLE IF NOT EXISTS invoices (
      number integer PRIMARY KEY, order_id text NOT NULL UNIQUE,
      customer text NOT NULL, lines jsonb NOT NULL, cents bigint NOT NULL)`,
    // Without a policy, only the owner sees rows, even if Neon's Data API grants the tables to signed-in users.
    sql`ALTER TABLE products ENABLE ROW LEVEL SECURITY`,
    sql`ALTER TABLE invoices ENABLE ROW LEVEL SECURITY`,
    sql`CREATE INDEX IF NOT EXISTS invoices_customer ON invoices (customer)`,
    sql`INSERT INTO products VALUES ('mug', 'Mug', 1200), ('pot', 'Teapot', 3450), ('tea', 'Green tea', 690)
      ON CONFLICT (sku) DO NOTHING`,
  ]);
}
