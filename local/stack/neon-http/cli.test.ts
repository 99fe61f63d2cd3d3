import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFile, readFile, rm, stat } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { dirname, join } from "node:path";
import { neon, neonConfig } from "@neondatabase/serverless";
import { Client } from "pg";
import { afterEach, beforeEach, describe, it } from "vitest";
import { createTempDir } from "../../testing/temp-dir.ts";
import { identify } from "../supervisor/processes/process-identity.ts";
import { copyPostgresTemplate, temporaryPostgresFolder } from "./test/temporary-postgres.ts";

/** Only Linux has more than one loopback address. */
const HOST = process.platform === "linux" ? "127.0.0.2" : "localhost";
const ALONE = join(import.meta.dirname, "standalone.ts");

describe("npm run postgres", () => {
  let data: string;
  beforeEach(() => {
    data = createTempDir();
  });
  // This setting is global to the driver, and other tests in this process rely on it.
  const { fetchEndpoint } = neonConfig;
  afterEach(() => {
    neonConfig.fetchEndpoint = fetchEndpoint;
  });

  const run = (...options: readonly string[]) => {
    const child = spawn(process.execPath, [ALONE, ...options], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    let text = "";
    child.stdout.setEncoding("utf8").on("data", (chunk: string) => {
      text += chunk;
    });
    child.stderr.setEncoding("utf8").on("data", (chunk: string) => {
      text += chunk;
    });
    const exited = once(child, "exit").then(([code]) => ({ code: code as number | null, text }));
    const printed = async (pattern: RegExp) => {
      for (;;) {
        const found = pattern.exec(text)?.[1];
        if (found !== undefined) return found;
        if (child.exitCode !== null) throw new Error(text);
        await once(child.stdout, "data");
      }
    };
    return { child, exited, printed };
  };

  it("prints a working connection string, stops on Ctrl-C, and keeps its password, also with --host", async ({
    expect,
  }) => {
    await copyPostgresTemplate(join(data, "pgdata"));
    const options = ["--data", data, "--sql-port", "0"];
    const first = run(...options);
    const databaseUrl = await first.printed(/^DATABASE_URL=(.+)$/m);
    neonConfig.fetchEndpoint = await first.printed(/neonConfig\.fetchEndpoint = "(.+)";/);
    const sql = neon(databaseUrl);
    await sql`CREATE TABLE kept AS SELECT 1 AS id`;
    expect(await sql`SELECT id FROM kept`).toEqual([{ id: 1 }]);
    // npm forwards the signal that the terminal has already sent.
    first.child.kill("SIGINT");
    first.child.kill("SIGINT");
    expect((await first.exited).code).toBe(0);
    expect((await stat(join(data, "password"))).mode & 0o777).toBe(0o600);

    const second = run(...options, "--host", HOST);
    const again = await second.printed(/^DATABASE_URL=(.+)$/m);
    const { password } = new URL(databaseUrl);
    expect(new URL(again)).toMatchObject({
      password,
      hostname: HOST,
      search: "?application_name=plain-http",
    });
    neonConfig.fetchEndpoint = await second.printed(/neonConfig\.fetchEndpoint = "(.+)";/);
    expect(await neon(again)`SELECT id FROM kept`).toEqual([{ id: 1 }]);
    const overTcp = new Client(again);
    await overTcp.connect();
    await overTcp.end();
    second.child.kill("SIGTERM");
    expect((await second.exited).code).toBe(0);
  });

  it("leaves no Postgres behind when it is killed, and the next start has its acknowledged writes", async ({
    expect,
  }) => {
    await copyPostgresTemplate(join(data, "pgdata"));
    const start = async () => {
      const { child, exited, printed } = run("--data", data, "--sql-port", "0");
      neonConfig.fetchEndpoint = await printed(/neonConfig\.fetchEndpoint = "(.+)";/);
      return { child, exited, sql: neon(await printed(/^DATABASE_URL=(.+)$/m)) };
    };
    const first = await start();
    await first.sql`CREATE TABLE kept AS SELECT 1 AS id`;
    const starting = start();
    first.child.kill("SIGKILL");
    const second = await starting;
    expect(await second.sql`SELECT id FROM kept`).toEqual([{ id: 1 }]);
    const pidFile = await readFile(join(data, "pgdata", "cluster", "postmaster.pid"), "utf8");
    const server = () => identify(Number.parseInt(pidFile, 10));
    expect(server()).not.toBeNull();
    second.child.kill("SIGKILL");
    await expect.poll(server).toBeNull();
  });

  it("exits with 1 and the reason when Postgres dies and cannot be restarted", async ({
    expect,
  }) => {
    const cluster = join(data, "pgdata", "cluster");
    await copyPostgresTemplate(dirname(cluster));
    const { exited, printed } = run("--data", data, "--sql-port", "0");
    await printed(/^DATABASE_URL=(.+)$/m);
    await appendFile(join(cluster, "postgresql.auto.conf"), "work_mem = 'plenty'\n");
    const pidFile = await readFile(join(cluster, "postmaster.pid"), "utf8");
    process.kill(Number.parseInt(pidFile, 10), "SIGKILL");
    expect(await exited).toEqual({ code: 1, text: expect.stringContaining('"plenty"') });
  });

  it("exits when its port is in use, and names the option that changes it", async ({ expect }) => {
    const taken = createServer().listen(0, "127.0.0.1");
    await once(taken, "listening");
    const { port } = taken.address() as AddressInfo;
    const folder = dirname(await temporaryPostgresFolder());
    const { child, exited } = run("--data", folder, "--sql-port", `${port}`);
    const gone = setTimeout(() => child.kill("SIGKILL"), 30_000);
    const { code, text } = await exited;
    clearTimeout(gone);
    expect({ code, text }).toEqual({
      code: 1,
      text: `Port ${port} is in use. Choose another with --sql-port.\n`,
    });
    taken.close();
    await rm(folder, { recursive: true, force: true });
  });

  it("prints its help, and a short message for invalid arguments", async ({ expect }) => {
    const hangsUp = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    await once(hangsUp, "listening");
    const { port } = hangsUp.address() as AddressInfo;
    const [help, unknown, unreachable] = await Promise.all([
      run("--help").exited,
      run("--potato").exited,
      run("--postgres", `postgres://u:secret@127.0.0.1:${port}/d`, "--data", data).exited,
    ]);
    hangsUp.close();
    expect(help.code).toBe(0);
    for (const option of ["--postgres", "--data", "--sql-port", "--password"]) {
      expect(help.text).toContain(option);
    }
    expect(unknown.code).toBe(2);
    expect(unknown.text).toContain("--potato");
    expect(unreachable.code).toBe(1);
    expect(unreachable.text).toContain(`Postgres at 127.0.0.1:${port} does not respond`);
    expect(unreachable.text).not.toContain("secret");
    expect(unreachable.text).not.toContain("    at ");
  });
});
