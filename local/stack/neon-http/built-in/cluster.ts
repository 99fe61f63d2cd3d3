/**
 * @module
 * Initializes the built-in Postgres: creates its data folder with initdb, and its roles and databases.
 *
 * 1. The folder appears only when it is complete: initdb works in `<folder>.partial`, which is renamed at the end. If
 *    initdb is killed, the next call starts over.
 * 2. An existing folder is never changed.
 */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, rename, rm } from "node:fs/promises";
import { promisify } from "node:util";
import { Client } from "pg";
import { exitWithThisProcess } from "../../supervisor/processes/exit-with-parent.ts";
import { noBuildMessage, type PostgresBinaries } from "./binaries.ts";
import type { ServerUser } from "./server-user.ts";

// Creates the roles and databases of the local stack, and those that every Neon project has, so that Neon's dumps load
// and its connection strings work. Every role that can log in is a superuser.

/** `local`, plus Neon's own roles. */
const SUPERUSERS = ["local", "neondb_owner", "neon_service", "cloud_admin"];
const CREATE_ROLES_SQL = `DO $roles$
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

const DATABASE_OWNERS = { local: "local", neondb: "neondb_owner" };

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
    await client.query(CREATE_ROLES_SQL);
    const { rows } = await client.query<{ datname: string }>("SELECT datname FROM pg_database");
    for (const [name, owner] of Object.entries(DATABASE_OWNERS)) {
      if (rows.some(({ datname }) => datname === name)) continue;
      await client.query(`CREATE DATABASE ${name} OWNER ${owner}`);
    }
  } finally {
    await client.end();
  }
}

/** initdb takes a second, and much longer on a busy machine. */
const CREATE_TIMEOUT_MS = 120_000;

/** Matches Neon's databases: strings sort by code point, and full-text search uses English. */
const INITDB_OPTIONS = [
  "--username=postgres",
  "--auth=trust",
  "--encoding=UTF8",
  "--locale=C",
  "--locale-provider=builtin",
  "--builtin-locale=C.UTF-8",
  "--text-search-config=english",
  "--wal-segsize=4",
  "--no-sync",
  "--no-instructions",
];

interface ClusterOptions {
  readonly binaries: PostgresBinaries;
  readonly user: ServerUser;
  readonly stopped: AbortSignal;
}

/** `cluster` must be an absolute path whose parent exists. Rejects with a user-facing error. */
export async function createCluster(
  cluster: string,
  { binaries, user, stopped }: ClusterOptions,
): Promise<void> {
  if (existsSync(cluster)) return;
  const partial = `${cluster}.partial`;
  await rm(partial, { recursive: true, force: true });
  await mkdir(partial, { mode: 0o700 });
  user.own(partial);
  const [program = "", ...options] = [
    ...user.prefix,
    binaries.initdb,
    `--pgdata=${partial}`,
    ...INITDB_OPTIONS,
  ];
  const initdb = promisify(execFile)(program, options, {
    timeout: CREATE_TIMEOUT_MS,
    env: binaries.environment,
    signal: stopped,
  });
  exitWithThisProcess(initdb.child);
  try {
    await initdb;
  } catch (error) {
    stopped.throwIfAborted();
    throw new Error(explainInitdbFailure(error, program), { cause: error });
  }
  await rename(partial, cluster);
}

/** Diagnoses an initdb failure for the user, as far as the error allows. */
function explainInitdbFailure(error: unknown, program: string): string {
  const { code, stderr = "" } = error as { readonly code?: unknown; readonly stderr?: string };
  if (code === "ENOENT" && program === "setpriv") {
    return "Postgres refuses to run as root, and setpriv is not installed. Run the command as a non-root user, or install util-linux.";
  }
  // The binary exists, but its loader or a shared library does not. This happens with another C library, such as
  // Alpine's musl.
  if (typeof code === "string" || /shared librar|Library not loaded|No such file/.test(stderr)) {
    return noBuildMessage(stderr.trim() || `initdb failed to start with ${code}`);
  }
  return `The Postgres data folder could not be created (initdb: ${code ?? "killed"}). Fix the cause below, or choose another folder with --data.\n${stderr.trim()}`;
}
