import { cpSync } from "node:fs";
import { readdir, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { PGlite } from "@electric-sql/pglite";
import { beforeAll, beforeEach, describe, it, onTestFinished, vi } from "vitest";
import { createTempDir, useTempDir } from "../../../testing/temp-dir.ts";
import { openBuiltIn } from "../built-in/open.ts";
import { lastRows, single } from "../test/sql-calls.ts";

const main = { user: "local", database: "local" };
const SCHEMA = new URL("../../../../functions/cache-aside/postgres/schema.sql", import.meta.url);

/** One of everything that a user could have created over HTTP and that is hard to migrate. */
const OF_A_USER = `
  CREATE SCHEMA "My Shop";
  CREATE TYPE "My Shop".size AS ENUM ('small', 'large');
  CREATE TABLE "My Shop".cups (
    id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, gone int, size "My Shop".size NOT NULL,
    double int GENERATED ALWAYS AS (id * 2) STORED, note text, made timestamptz, price numeric, raw bytea, tags text[]);
  ALTER TABLE "My Shop".cups DROP COLUMN gone;
  INSERT INTO "My Shop".cups (size, note, made, price, raw, tags) VALUES
    ('small', E'Zürich\\n\\\\.\\t''; DROP', '2024-02-29 12:00+02', 1.10, '\\x00ff', '{"a,b",NULL}'), ('large', NULL, NULL, NULL, NULL, '{}');
  CREATE TABLE orders (cup int REFERENCES "My Shop".cups, at date) PARTITION BY RANGE (at);
  CREATE TABLE orders_2024 PARTITION OF orders FOR VALUES FROM ('2024-01-01') TO ('2025-01-01');
  INSERT INTO orders SELECT 1, '2024-05-01' FROM generate_series(1, 1000);
  CREATE MATERIALIZED VIEW busy AS SELECT cup, count(*) FROM orders GROUP BY cup;
  CREATE SEQUENCE tickets; ALTER SEQUENCE tickets RESTART WITH 500;
  CREATE ROLE clerk; GRANT SELECT ON orders TO clerk;
  ALTER DATABASE postgres SET search_path = "My Shop", public;`;

describe("PGlite data from earlier versions", () => {
  const original = useTempDir();
  let parent: string;
  let versionMax: string | undefined;
  beforeAll(async () => {
    const db = await PGlite.create({ dataDir: original, relaxedDurability: false });
    await db.exec(await readFile(SCHEMA, "utf8"));
    await db.exec(`INSERT INTO edge_kv_items (instance, tenant, id, value, version, updated_at)
      SELECT 'a', 'b', n, '{"n": 1.10}', 0, now() FROM generate_series(1, 100) n`);
    await db.exec(OF_A_USER);
    const { rows } = await db.query<{ max: string }>(
      "SELECT max(version)::text FROM edge_kv_items",
    );
    versionMax = rows[0]?.max;
    await db.close();
  });
  beforeEach(async () => {
    parent = await realpath(createTempDir());
  });

  // The other tests create their data with the installed PGlite, so they pass with any version of it.
  it("is read by the same major version of Postgres that 0.1.0 ran", async ({ expect }) => {
    expect(await readFile(join(original, "PG_VERSION"), "utf8")).toBe("18\n");
  });

  it("is migrated completely, and is there on the next start", async ({ expect }) => {
    const folder = join(parent, "postgres");
    cpSync(original, folder, { recursive: true });
    await writeFile(join(folder, "backup.sql"), "somebody's own file");
    const output: string[] = [];
    const first = await openBuiltIn({ folder, main, log: (line) => output.push(line) });
    const ask = (text: string) => lastRows(single(first.database, text));
    expect(await ask("SELECT count(*), max(version), min(value::text) FROM edge_kv_items")).toEqual(
      [["100", versionMax, '{"n": 1.10}']],
    );
    expect(await ask("SELECT * FROM cups ORDER BY id")).toEqual([
      [
        "1",
        "small",
        "2",
        "Zürich\n\\.\t'; DROP",
        "2024-02-29 10:00:00+00",
        "1.10",
        "\\x00ff",
        '{"a,b",NULL}',
      ],
      ["2", "large", "4", null, null, null, null, "{}"],
    ]);
    expect(await ask("SELECT * FROM busy")).toEqual([["1", "1000"]]);
    expect(await ask("INSERT INTO cups (size) VALUES ('small') RETURNING id")).toEqual([["3"]]);
    expect(await ask("SELECT nextval('tickets'), nextval('edge_kv_items_version')")).toEqual([
      ["500", "101"],
    ]);
    expect(await ask("SELECT has_table_privilege('clerk', 'orders', 'SELECT')")).toEqual([["t"]]);
    await first.close();
    expect(output.at(-1)).toBe("Postgres: migrated 4 tables.");
    expect((await readdir(folder)).sort()).toEqual([
      ".gitignore",
      "backup.sql",
      "cluster",
      "libraries",
      "postgres.log",
    ]);
    const second = await openBuiltIn({ folder, main, log: (line) => output.push(line) });
    expect(await lastRows(single(second.database, "SELECT count(*) FROM cups"))).toEqual([["3"]]);
    expect(output).toHaveLength(2);
    await second.close();
  });

  it("is migrated from scratch after an interruption, even one during the file move", async ({
    expect,
  }) => {
    const folder = join(parent, "postgres");
    cpSync(original, join(folder, "pglite"), { recursive: true });
    // Half of the files have not been moved, and a load was interrupted.
    for (const name of ["base", "global", "PG_VERSION"]) {
      cpSync(join(original, name), join(folder, name), { recursive: true });
      await rm(join(folder, "pglite", name), { recursive: true });
    }
    cpSync(original, join(folder, "cluster"), { recursive: true });
    await writeFile(join(parent, "sync"), `#!/bin/sh\nls "$2" > ${parent}/synced`, { mode: 0o755 });
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv("PATH", `${parent}:${process.env["PATH"]}`);
    const { database, close } = await openBuiltIn({ folder, main, log: () => {} });
    expect(await lastRows(single(database, "SELECT count(*) FROM edge_kv_items"))).toEqual([
      ["100"],
    ]);
    // The old data still existed when the new data was flushed to disk.
    expect(await readFile(join(parent, "synced"), "utf8")).toContain("PG_VERSION");
    await close();
  });
});
