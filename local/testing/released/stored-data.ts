/**
 * @module
 * Saves what a release has stored in a local stack as a fixture, and turns a fixture back into a data folder.
 *
 * A fixture is gzipped JSON that opens with any supported Redis and Postgres: it has the commands of Redis's append-only
 * files, the SQLite files of the Durable Objects, and SQL statements instead of a Postgres cluster.
 */
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { z } from "zod";
import { ROOT } from "../../command-support/install-location.ts";
import { openBuiltIn } from "../../stack/neon-http/built-in/open.ts";
import type { StackFile } from "../../stack/stack-file.ts";
import { readSchema } from "../../stack/supervisor/schema.ts";
import { prepareDataDir } from "../processes/prepared-data.ts";
import { callSql } from "../processes/stack-calls.ts";
import { freeBases, startStack } from "../processes/started-stack.ts";
import { type Sample, storeSample } from "./sample.ts";

interface Fixture {
  readonly storedAtMs: number;
  readonly sample: Sample;
  /** The bytes of each file as Latin-1, by its path in the data folder. */
  readonly files: Readonly<Record<string, string>>;
  readonly sql: readonly string[];
}

const FOLDER = join(import.meta.dirname, "data");
const EXTENSION = ".json.gz";
const DAY_MS = 86_400_000;
/** The longest that a session can last. */
const LIFETIME_MS_MAX = 400 * DAY_MS;

/** Replicas copy their primaries. The throwaway secrets are included because they sign the session's cookie. */
const SAVED_FILES = [
  "secrets.json",
  "redis/{main,node-*,*-primary}/data/appendonlydir/*.1.incr.aof",
  "worker/**/*.{sqlite,sqlite-wal}",
];

export const fixturePath = (version: string): string => join(FOLDER, version + EXTENSION);

export const recordedVersions = (): string[] =>
  globSync(`*${EXTENSION}`, { cwd: FOLDER }).map((name) => basename(name, EXTENSION));

export async function recordFixture(path: string): Promise<void> {
  const dataDir = mkdtempSync(join(tmpdir(), "kv-release-"));
  const { stack, stop } = await startStack({ bases: await freeBases(), dataDir });
  try {
    const sample = await storeSample(stack);
    const sql = await dumpPostgres(stack);
    await stop();
    const names = globSync(SAVED_FILES, { cwd: dataDir });
    const files = Object.fromEntries(
      names.map((name) => [name, readFileSync(join(dataDir, name), "latin1")]),
    );
    const fixture: Fixture = { storedAtMs: Date.now(), sample, files, sql };
    writeFileSync(path, gzipSync(JSON.stringify(fixture)));
  } finally {
    await stop();
    rmSync(dataDir, { recursive: true });
  }
}

export async function restoreFixture(path: string, dataDir: string): Promise<Sample> {
  const fixture: Fixture = JSON.parse(gunzipSync(readFileSync(path)).toString());
  await prepareDataDir(dataDir);
  await loadPostgres(join(dataDir, "postgres"), fixture.sql);
  for (const [name, bytes] of Object.entries(fixture.files)) {
    const file = join(dataDir, name);
    mkdirSync(dirname(file), { recursive: true });
    const canExpire = name.startsWith("redis/main/");
    writeFileSync(file, canExpire ? moveToPresent(bytes, fixture.storedAtMs) : bytes, "latin1");
    if (name.endsWith(".aof")) {
      const manifest = join(dirname(file), "appendonly.aof.manifest");
      writeFileSync(manifest, `file ${basename(file)} seq 1 type i\n`);
    }
  }
  return fixture.sample;
}

/**
 * Sessions, counters and cache entries always expire, so their timestamps advance by the fixture's age. Each keeps its
 * 13 digits, which leaves the lengths in Redis's protocol correct.
 */
function moveToPresent(commands: string, storedAtMs: number): string {
  const ageMs = Date.now() - storedAtMs;
  return commands.replace(/\b\d{13}\b/g, (digits) => {
    const aheadMs = Number(digits) - storedAtMs;
    const isTimestamp = aheadMs > -DAY_MS && aheadMs <= LIFETIME_MS_MAX;
    return isTimestamp ? String(Number(digits) + ageMs) : digits;
  });
}

/** Returns the statements that recreate this version's schema, rows and sequences. */
async function dumpPostgres(stack: StackFile): Promise<string[]> {
  const column = async (query: string) =>
    z
      .string()
      .array()
      .array()
      .parse(await callSql(stack, query))
      .flat();
  const sql = readSchema(ROOT).map(({ statement }) => statement);
  for (const table of await column("SELECT tablename FROM pg_tables WHERE schemaname = 'public'")) {
    const rows = await column(`SELECT quote_literal(stored) FROM ${table} stored`);
    sql.push(
      // A trigger would give each row a new version.
      `ALTER TABLE ${table} DISABLE TRIGGER USER`,
      ...rows.map((row) => `INSERT INTO ${table} SELECT (${row}::${table}).*`),
      `ALTER TABLE ${table} ENABLE TRIGGER USER`,
    );
  }
  const sequences = await column(
    "SELECT format('SELECT setval(%L, %L)', sequencename, last_value) FROM pg_sequences",
  );
  return [...sql, ...sequences];
}

async function loadPostgres(folder: string, sql: readonly string[]): Promise<void> {
  const main = { user: "local", database: "local" };
  const { database, close } = await openBuiltIn({ folder, main });
  try {
    for (const text of sql) {
      const outcome = await database.run({ kind: "single", statement: { text, params: [] } });
      if (outcome.kind !== "done")
        throw new Error(`Postgres rejected the fixture: ${JSON.stringify(outcome)}`);
    }
  } finally {
    await close();
  }
}
