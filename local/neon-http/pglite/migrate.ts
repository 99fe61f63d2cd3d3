/**
 * @module
 * Versions before commit 11fd86a kept their data in PGlite, a Postgres in WebAssembly whose files no other Postgres can read. This carries
 * everything over to the built-in Postgres, at the first start on such a folder.
 *
 * 1. The old data stay in `<folder>/pglite` until the new ones are complete, have as many rows, and are on the disk.
 * 2. If it is interrupted, the next start begins again.
 *
 * This folder and the two `@electric-sql` packages can be removed once data folders of the release 543c6cd no longer need to open.
 * Their owners can then run commit 60eb3bcd on them once.
 */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { Client } from "pg";
import { IS_PACKAGE, programPath, ROOT } from "../../command/install-location.ts";
import { installParts } from "../../package/install-dependencies.ts";
import { exitWithThisProcess } from "../../supervisor/processes/exit-with-parent.ts";

/** A gigabyte takes minutes. */
export const CARRY_OVER_MAX_MS = 30 * 60_000;

/** What PGlite puts into its folder. Other files there are the user's. */
const OF_PGLITE =
  /^(PG_VERSION|base|global|pg_\w+(\.conf)?|postgresql(\.auto)?\.conf|postmaster\.\w+)$/;

/** What `export.ts` writes as `export/contents.json`, beside one file for each table. */
export interface PgliteExport {
  /** Statements. */
  readonly roles: readonly string[];
  /** `name=value`: what ALTER DATABASE and ALTER ROLE have set. */
  readonly settings: readonly string[];
  readonly tables: readonly PgliteTable[];
  readonly sequences: readonly {
    readonly name: string;
    readonly value: string;
    readonly called: boolean;
  }[];
  /** The schema in SQL: what must exist before there are rows, and what is faster or only possible after them. */
  readonly before: string;
  readonly after: string;
}

interface PgliteTable {
  /** Quoted, with its schema. */
  readonly name: string;
  /** In parentheses; empty for a table without columns. */
  readonly columns: string;
  readonly file: string;
  readonly count: string;
}

/**
 * Moves PGlite data of `folder` to `<folder>/pglite`, and removes what an interrupted carry-over has made. Returns the
 * folder of the data to be carried over, or `null` if there are none.
 */
export async function setAside(folder: string): Promise<string | null> {
  await rm(join(folder, "carried-over"), { recursive: true, force: true });
  const aside = join(folder, "pglite");
  if (![folder, aside].some((one) => existsSync(join(one, "PG_VERSION")))) return null;
  await mkdir(aside, { recursive: true, mode: 0o700 });
  const names = (await readdir(folder)).filter((name) => OF_PGLITE.test(name));
  // By its last move the folder stops being one of PGlite: an interrupted move goes on at the next start.
  const inOrder = [...names.filter((name) => name !== "PG_VERSION"), "PG_VERSION"];
  if (names.includes("PG_VERSION")) {
    for (const name of inOrder) await rename(join(folder, name), join(aside, name));
  }
  await rm(join(folder, "cluster"), { recursive: true, force: true });
  return aside;
}

/** `aside`: from `setAside`. Rejects with a text for users; the old data are then where they were. */
export async function carryOver(
  aside: string,
  connectionString: string,
  { say, gone }: { readonly say: (line: string) => void; readonly gone: AbortSignal },
): Promise<void> {
  say("Postgres: migrating data from an earlier version …");
  try {
    const contents = await exportFrom(aside, gone);
    await load(contents, join(aside, "export"), connectionString);
    say(`Postgres: migrated ${contents.tables.length} tables.`);
  } catch (error) {
    const reason = error instanceof Error ? error.message : "unknown";
    throw new Error(
      `The Postgres data from an earlier version could not be migrated: ${reason}\nIt is still in ${aside}. To start without it, move that folder elsewhere.`,
      { cause: error },
    );
  }
  // The built-in Postgres leaves it to the system when its files reach the disk.
  await promisify(execFile)("sync", ["-f", aside]).catch(() => undefined);
  const done = join(aside, "..", "carried-over");
  await rename(aside, done);
  await rm(done, { recursive: true, force: true });
}

async function exportFrom(aside: string, gone: AbortSignal): Promise<PgliteExport> {
  if (IS_PACKAGE) await installParts(ROOT, ["pglite"], gone);
  const script = programPath("local/neon-http/pglite/export");
  // It runs once: the optimising compiler would cost it more than it gains.
  const run = promisify(execFile)(process.execPath, ["--liftoff-only", script, aside], {
    signal: gone,
    killSignal: "SIGKILL",
  });
  exitWithThisProcess(run.child);
  try {
    await run;
  } catch (error) {
    const { stderr = "", message } = error as Error & { readonly stderr?: string };
    throw new Error(stderr.trim() || message, { cause: error });
  }
  return JSON.parse(await readFile(join(aside, "export", "contents.json"), "utf8")) as PgliteExport;
}

async function load(
  contents: PgliteExport,
  files: string,
  connectionString: string,
): Promise<void> {
  const { roles, settings, tables, sequences, before, after } = contents;
  const client = new Client({ connectionString });
  // When the server dies, the query that runs is rejected, too. Without a listener, this process would end.
  client.on("error", () => undefined);
  await client.connect();
  try {
    for (const role of roles) await client.query(unlessItExists(role));
    await client.query(before);
    for (const { name, columns, file } of tables) {
      await client.query(`COPY ${name} ${columns} FROM ${client.escapeLiteral(join(files, file))}`);
    }
    for (const { name, value, called } of sequences) {
      await client.query("SELECT setval($1::regclass, $2, $3)", [name, value, called]);
    }
    await client.query(after);
    for (const table of tables) await compare(client, table);
    if (settings.length > 0) await client.query(SET_ALL, [settings]);
  } finally {
    await client.end();
  }
}

const unlessItExists = (statement: string) =>
  `DO $do$ BEGIN ${statement}; EXCEPTION WHEN duplicate_object THEN NULL; END $do$`;

/** ALTER DATABASE would need each value in the notation of its kind. */
const SET_ALL = `INSERT INTO pg_catalog.pg_db_role_setting (setdatabase, setrole, setconfig)
  SELECT oid, 0, $1::text[] FROM pg_catalog.pg_database WHERE datname = current_database()`;

async function compare(client: Client, { name, count }: PgliteTable): Promise<void> {
  const { rows } = await client.query<{ count: string }>(`SELECT count(*) FROM ONLY ${name}`);
  if (rows[0]?.count === count) return;
  throw new Error(`${name} has ${rows[0]?.count} rows instead of ${count}`);
}
