/**
 * @module
 * Creates the roles and databases of the local stack, and those that every Neon project has, so that Neon's dumps load
 * and its connection strings work. Every role that can log in is a superuser.
 */
import { Client } from "pg";

/** `local`, plus Neon's own roles. */
const SUPERUSERS = ["local", "neondb_owner", "neon_service", "cloud_admin"];
const ROLES = `DO $roles$
DECLARE name text;
BEGIN
  FOREACH name IN ARRAY '{${SUPERUSERS}}'::text[] LOOP
    IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = name) THEN
      EXECUTE format('CREATE ROLE %I LOGIN SUPERUSER', name);
    END IF;
  END LOOP;
  IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'neon_superuser') THEN
    CREATE ROLE neon_superuser CREATEDB CREATEROLE BYPASSRLS REPLICATION;
    GRANT pg_read_all_data, pg_write_all_data TO neon_superuser;
    GRANT neon_superuser TO neondb_owner;
  END IF;
END $roles$`;

/** The owner of each database. */
const DATABASES = { local: "local", neondb: "neondb_owner" };

/** Overrides any settings that the user has made for the server or the database. */
const SESSION_OPTIONS =
  "-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off";

/** Creates the missing roles and databases. Idempotent. */
export async function createRolesAndDatabases(connectionString: string): Promise<void> {
  const client = new Client({ connectionString, options: SESSION_OPTIONS });
  // If the server dies, the running query is rejected too. Without a listener, the `error` event would crash this
  // process.
  client.on("error", () => undefined);
  await client.connect();
  try {
    await client.query(ROLES);
    const { rows } = await client.query<{ datname: string }>("SELECT datname FROM pg_database");
    for (const [name, owner] of Object.entries(DATABASES)) {
      if (rows.some(({ datname }) => datname === name)) continue;
      await client.query(`CREATE DATABASE ${name} OWNER ${owner}`);
    }
  } finally {
    await client.end();
  }
}
