import { mkdir, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { Client } from "pg";
import { beforeEach, describe, it, onTestFinished, vi } from "vitest";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { identify } from "../../supervisor/processes/process-identity.ts";
import { lastRows, single } from "../test/sql-calls.ts";
import {
  copyPostgresTemplate,
  temporaryPostgres,
  temporaryPostgresFolder,
} from "../test/temporary-postgres.ts";
import { openBuiltIn } from "./open.ts";

const main = { user: "local", database: "local" };

describe("openBuiltIn", () => {
  let parent: string;
  beforeEach(async () => {
    parent = await realpath(createTempDir());
  });

  it("creates a database, even after an interrupted initdb, and reopens it", async ({ expect }) => {
    const folder = join(parent, "postgres");
    await mkdir(join(folder, "cluster.partial", "base"), { recursive: true });
    const first = await openBuiltIn({ folder, main });
    await single(first.database, "CREATE TABLE kept AS SELECT 1 AS id");
    await first.close();
    await first.close();
    const second = await openBuiltIn({ folder, main });
    expect(await lastRows(single(second.database, "SELECT id FROM kept"))).toEqual([["1"]]);
    await second.close();
  });

  it("restarts a killed server while one of its old queries is still running", async ({
    expect,
  }) => {
    const folder = join(parent, "postgres");
    await copyPostgresTemplate(folder);
    const { database, close } = await openBuiltIn({ folder, main });
    onTestFinished(close);
    await single(database, "CREATE TABLE kept AS SELECT 1 AS id");
    const endless = "SELECT count(*) FROM (SELECT generate_series(1, 100000000000)) AS numbers";
    void single(database, endless);
    const running = `SELECT FROM pg_stat_activity WHERE query = '${endless}' AND state = 'active' AND query_start < now() - interval '50 ms'`;
    while ((await lastRows(single(database, running))).length === 0);
    const pidFile = await readFile(join(folder, "cluster", "postmaster.pid"), "utf8");
    const started = "SELECT pg_postmaster_start_time()";
    const [[before] = []] = await lastRows(single(database, started));
    const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    onTestFinished(() => stderr.mockRestore());
    process.kill(Number.parseInt(pidFile, 10), "SIGKILL");
    const kept = `SELECT id FROM kept WHERE (${started}) > '${before}'`;
    await expect.poll(() => lastRows(single(database, kept)), { timeout: 20_000 }).toEqual([["1"]]);
    expect(stderr).toHaveBeenCalledWith("Postgres stopped unexpectedly: SIGKILL\n");
    await close();
  });

  it("leaves no unresponsive session behind when it stops", async ({ expect }) => {
    const { database, dispose } = await temporaryPostgres();
    const [[session] = []] = await lastRows(single(database, "SELECT pg_backend_pid()"));
    process.kill(Number(session), "SIGSTOP");
    await dispose();
    await expect.poll(() => identify(Number(session))).toBeNull();
  });

  it("starts in a shell that is set up for another Postgres", async ({ expect }) => {
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv("PGPORT", "6543");
    vi.stubEnv("PGSSLMODE", "require");
    const { database, dispose } = await temporaryPostgres();
    expect(await lastRows(single(database, "SELECT 1"))).toEqual([["1"]]);
    await dispose();
  });

  it("leaves the user's files alone, and names a folder that it cannot use", async ({ expect }) => {
    const thesis = join(parent, "thesis.txt");
    await writeFile(thesis, "years of work");
    await expect(openBuiltIn({ folder: thesis, main })).rejects.toThrow("is not a usable folder");
    await copyPostgresTemplate(parent);
    const { close } = await openBuiltIn({ folder: parent, main });
    await close();
    expect(await readFile(thesis, "utf8")).toBe("years of work");
  });

  it("reports Postgres' own error when it fails to start", async ({ expect }) => {
    const folder = await temporaryPostgresFolder();
    await writeFile(join(folder, "cluster", "PG_VERSION"), "12\n");
    await expect(openBuiltIn({ folder, main })).rejects.toThrow(
      "is not compatible with this version",
    );
    await rm(dirname(folder), { recursive: true });
  });
});

describe("a dump of a Neon database", () => {
  const DUMP = `
    SET transaction_timeout = 0;
    CREATE EXTENSION IF NOT EXISTS "uuid-ossp" WITH SCHEMA public;
    CREATE EXTENSION IF NOT EXISTS pgcrypto WITH SCHEMA public;
    CREATE EXTENSION IF NOT EXISTS citext WITH SCHEMA public;
    CREATE EXTENSION IF NOT EXISTS pg_trgm WITH SCHEMA public;
    CREATE TABLE public.people (id uuid DEFAULT public.uuid_generate_v4() NOT NULL, email public.citext);
    ALTER TABLE public.people OWNER TO neondb_owner;
    COPY public.people (email) FROM PROGRAM 'echo Ada@example.org';
    CREATE INDEX people_email ON public.people USING gin (email public.gin_trgm_ops);
    ALTER DEFAULT PRIVILEGES FOR ROLE cloud_admin IN SCHEMA public
      GRANT ALL ON SEQUENCES TO neon_superuser WITH GRANT OPTION;
    ALTER DEFAULT PRIVILEGES FOR ROLE cloud_admin IN SCHEMA public
      GRANT SELECT,INSERT,REFERENCES,DELETE,TRIGGER,TRUNCATE,UPDATE ON TABLES TO neon_superuser WITH GRANT OPTION;
    GRANT SELECT ON TABLE public.people TO neon_service;`;

  it("loads, because its roles and extensions exist", async ({ expect }) => {
    const { connectionString, dispose } = await temporaryPostgres();
    const names = { user: "neondb_owner", database: "neondb" };
    const client = new Client({ connectionString: connectionString(names) });
    await client.connect();
    await client.query(DUMP);
    const { rows } = await client.query("SELECT email FROM people WHERE email = 'ADA@example.org'");
    expect(rows).toEqual([{ email: "Ada@example.org" }]);
    await client.end();
    await dispose();
  });
});
