/**
 * @module
 * `node export.ts <folder>`: exports the contents of a PGlite data folder to `<folder>/export`, for `migrate.ts`. It
 * runs in a separate process, because PGlite permanently adds 470 MB to the process that loads it.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { findPackage } from "../../dependencies/packages.ts";
import type { PgliteExport } from "./migrate.ts";

const require = createRequire(findPackage("@electric-sql/pglite-tools") ?? import.meta.url);
const { PGlite }: typeof import("@electric-sql/pglite") = require("@electric-sql/pglite");
const {
  pgDump,
}: typeof import("@electric-sql/pglite-tools/pg_dump") = require("@electric-sql/pglite-tools/pg_dump");

/** Generates the statements that recreate user-defined roles. */
const ROLES = `
  SELECT format('CREATE ROLE %I %s', rolname, concat_ws(' ',
    CASE WHEN rolsuper THEN 'SUPERUSER' END, CASE WHEN rolcanlogin THEN 'LOGIN' END,
    CASE WHEN rolcreatedb THEN 'CREATEDB' END, CASE WHEN rolcreaterole THEN 'CREATEROLE' END,
    CASE WHEN rolbypassrls THEN 'BYPASSRLS' END)) AS text
  FROM pg_roles WHERE oid >= 16384
  UNION ALL
  SELECT format('GRANT %I TO %I', roleid::regrole::text, member::regrole::text) AS text
  FROM pg_auth_members WHERE member >= 16384`;

/** Lists settings in the order in which they apply: first the database's, then the role's. */
const SETTINGS = `
  SELECT coalesce(array_agg(setting ORDER BY setrole), '{}') AS settings
  FROM pg_db_role_setting, unnest(setconfig) AS setting`;

const USER_RELATIONS = `
  FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
  WHERE nspname <> 'information_schema' AND nspname !~ '^pg_'`;

const TABLES = `
  SELECT format('%I.%I', nspname, relname) AS name,
    (SELECT coalesce('(' || string_agg(quote_ident(attname), ', ' ORDER BY attnum) || ')', '') FROM pg_attribute
      WHERE attrelid = pg_class.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '') AS columns
  ${USER_RELATIONS} AND relkind = 'r' ORDER BY 1`;

const SEQUENCES = `SELECT format('%I.%I', nspname, relname) AS name ${USER_RELATIONS} AND relkind = 'S'`;

const folder = process.argv[2];
if (folder === undefined)
  throw new Error(
    "The PGlite data folder is missing. Pass it as the argument: node export.ts <folder>",
  );
try {
  await exportAll(folder);
} catch (error) {
  // Print only the message, because the stack trace would quote a megabyte of bundled source.
  process.stderr.write(`${error instanceof Error ? error.message : "PGlite failed"}\n`);
  process.exitCode = 1;
}

async function exportAll(dataDir: string): Promise<void> {
  const out = join(dataDir, "export");
  mkdirSync(out, { recursive: true });
  const db = await PGlite.create({ dataDir });
  const rows = async <Row>(text: string) => (await db.query<Row>(text)).rows;
  const schema = async (section: string) =>
    (await pgDump({ pg: db, args: [`--section=${section}`] })).text();
  await db.exec("SET datestyle = ISO; SET intervalstyle = postgres");
  // The folder's path inside PGlite's virtual file system.
  const [virtualDir] = await rows<{ data_directory: string }>("SHOW data_directory");
  const tables = [];
  for (const [index, table] of (await rows<{ name: string; columns: string }>(TABLES)).entries()) {
    await db.exec(
      `COPY ${table.name} ${table.columns} TO '${virtualDir?.data_directory}/export/${index}'`,
    );
    const [countRow] = await rows<{ count: string }>(
      `SELECT count(*)::text AS count FROM ONLY ${table.name}`,
    );
    tables.push({ ...table, file: `${index}`, count: countRow?.count ?? "" });
  }
  const sequences = [];
  for (const { name } of await rows<{ name: string }>(SEQUENCES)) {
    const [state] = await rows<{ value: string; called: boolean }>(
      `SELECT last_value::text AS value, is_called AS called FROM ${name}`,
    );
    if (state !== undefined) sequences.push({ name, ...state });
  }
  const roles = await rows<{ text: string }>(ROLES);
  const [settingsRow] = await rows<{ settings: string[] }>(SETTINGS);
  const contents: PgliteExport = {
    roles: roles.map(({ text }) => text),
    settings: settingsRow?.settings ?? [],
    tables,
    sequences,
    before: await schema("pre-data"),
    after: await schema("post-data"),
  };
  writeFileSync(join(out, "contents.json"), JSON.stringify(contents));
  await db.close();
}
