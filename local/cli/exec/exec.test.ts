import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, describe, it, onTestFinished } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import { identify } from "../../stack/supervisor/processes/process-identity.ts";
import { sendSql } from "../../stack/supervisor/schema.ts";
import { copyBundle } from "../../testing/processes/prepared-data.ts";
import { callControl, callRedis, callSql } from "../../testing/processes/stack-calls.ts";
import { freeBases, type StartedStack, startStack } from "../../testing/processes/started-stack.ts";
import { useTempDir } from "../../testing/temp-dir.ts";

/** Only Linux has more than one loopback address. */
const HOST = process.platform === "linux" ? "127.0.0.2" : "localhost";
const SLOW = { timeout: 120_000 };
const WITHIN = { timeout: 30_000, interval: 50 };
/** Prints its variables, and exits with the code that it reads. */
const COMMAND = `console.log(JSON.stringify({ ...process.env, PID: String(process.pid) }));
  process.stdin.once("data", (code) => process.exit(Number(code)));
  setInterval(() => {}, 60_000);`;

type Told = Readonly<
  Record<"URL" | "KEY" | "CONTROL" | "INSTANCE" | "DATABASE_URL" | "PID" | "PATH", string>
>;

const folder = useTempDir();
const dataDir = join(folder, "data");
/** Within a Mac's temporary folder, the paths of sockets would be too long. */
const TMPDIR = join("/tmp", `${basename(folder)}-tmp`);
let running: StartedStack;

beforeAll(async () => {
  mkdirSync(TMPDIR);
  running = await startStack({
    bases: await freeBases(),
    dataDir,
    more: ["--host", HOST, "--single-database"],
  });
  await copyBundle(join(dataDir, "exec"));
  return () => rmSync(TMPDIR, { recursive: true, force: true });
}, SLOW.timeout);

afterAll(() => running.stop());

/** Resolves once the command is running. */
async function exec(...options: readonly string[]) {
  const main = join(import.meta.dirname, "main.ts");
  const command = [process.execPath, "--eval", COMMAND];
  const child = spawn(process.execPath, [main, "--data", dataDir, ...options, "--", ...command], {
    cwd: folder,
    env: { PATH: process.env["PATH"], TMPDIR, URL: "http://127.0.0.1:1" },
  });
  onTestFinished(() => void child.kill());
  let printed = "";
  child.stderr.on("data", (text: Buffer) => {
    printed += text;
  });
  const lines: string[] = [];
  const stdout = createInterface(child.stdout).on("line", (line) => lines.push(line));
  const ended = once(child, "close").then(([code]) => ({ code, lines: lines.length }));
  await Promise.race([once(stdout, "line"), ended]);
  if (lines[0] === undefined) throw new Error(printed);
  return { child, ended, told: JSON.parse(lines[0]) as Told };
}

const runFolders = () => readdirSync(TMPDIR).filter((name) => name.includes("-run_"));
const board = ({ URL, KEY }: Pick<Told, "URL" | "KEY">) =>
  createClient({ url: URL, key: KEY }).leaderboard("arena", {
    order: "desc",
    mode: "best",
    tie: "earliest",
  });

describe("start --host", () => {
  it("serves every address that it prints, as well as 127.0.0.1", async ({ expect }) => {
    const { stack } = running;
    const { url, redis, postgres, faults } = stack;
    const told = [url, redis.main.url, postgres?.url, postgres?.sqlUrl, faults.url];
    expect(told.map((one = "") => new URL(one).hostname)).toEqual(told.map(() => HOST));
    expect(readFileSync(join(dataDir, "dev.vars"), "utf8")).toContain(redis.main.url);
    for (const base of [url, url.replace(HOST, "127.0.0.1")])
      expect((await fetch(`${base}/health/ready`)).status).toBe(200);
    expect(await callRedis(redis.main, "PING")).toBe("PONG");
    expect(await callSql(stack, "SELECT 1")).toEqual([["1"]]);
    expect((await callControl(stack, "GET", "/faults")).status).toBe(200);
    expect((await fetch(`${faults.url}/faults`)).status).toBe(401);
  });

  it("hides workerd's warning about its compile cache", ({ expect }) => {
    expect(running.output()).not.toContain("NOSENTRY");
  });
});

describe("exec", () => {
  it("gives each of two runs on a running stack a clean state", SLOW, async ({ expect }) => {
    const { stack } = running;
    const ofStack = board({ URL: stack.url, KEY: stack.key });
    await ofStack.submit("stack", 1);
    const [first, second] = await Promise.all([exec(), exec()]);
    for (const { told } of [first, second]) {
      expect(await board(told).submit(told.INSTANCE, 0)).toMatchObject({ rank: 1 });
      expect(await board(told).top()).toMatchObject({ total: 1 });
      const database = { sqlUrl: stack.postgres?.sqlUrl ?? "", url: told.DATABASE_URL };
      expect((await sendSql(database, "CREATE TABLE own ()")).status).toBe(200);
      // Its Worker reaches Postgres at the address of --host.
      expect((await fetch(`${told.URL}/health/ready`)).status).toBe(200);
      expect(told).toMatchObject({
        PATH: process.env["PATH"],
        UPSTASH_REDIS_REST_URL: stack.redis.main.url,
        CLOUDFLARE_INCLUDE_PROCESS_ENV: "true",
      });
      expect(told).not.toHaveProperty("NODE_COMPILE_CACHE");
    }
    expect(first.told.INSTANCE).not.toBe(second.told.INSTANCE);

    first.child.stdin.end("3");
    second.child.kill("SIGINT");

    expect(await first.ended).toEqual({ code: 3, lines: 1 });
    expect(await second.ended).toEqual({ code: 130, lines: 1 });
    for (const { told } of [first, second]) await expect(fetch(told.URL)).rejects.toThrow();
    expect(await callSql(stack, "SELECT 1 FROM pg_database WHERE datname ~ '^run_'")).toEqual([]);
    expect(await ofStack.top()).toMatchObject({ total: 1 });
    expect(runFolders()).toEqual([]);
  });

  it(
    "leaves no process after kill -9, and the next run removes its folder",
    SLOW,
    async ({ expect }) => {
      const { child, told } = await exec("--single-database", "--host", HOST);
      expect([told.URL, told.CONTROL].map((one) => new URL(one).hostname)).toEqual([HOST, HOST]);
      expect(await board(told).top()).toMatchObject({ total: 0 });
      const [ofRun = ""] = runFolders();
      const recorded = readFileSync(join(TMPDIR, ofRun, "data", "processes.json"), "utf8");
      const pids = (JSON.parse(recorded) as { pid: number }[]).map(({ pid }) => pid);

      child.kill("SIGKILL");

      const left = () => [Number(told.PID), ...pids].filter((pid) => identify(pid) !== null);
      await expect.poll(left, WITHIN).toEqual([]);
      const next = await exec();
      next.child.kill("SIGTERM");
      expect(await next.ended).toMatchObject({ code: 143 });
      expect(runFolders()).toEqual([]);
    },
  );
});
