/** @module Runs a real `npx wrangler dev` in a copy of the repository. */
import { execFile, spawn } from "node:child_process";
import {
  appendFileSync,
  cpSync,
  existsSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { MODULES_DIR, ROOT } from "../../../command-support/install-location.ts";
import { QUIET_WRANGLER_ENV } from "../../../command-support/shell-environment.ts";
import { readStack, type StackFile } from "../../../stack/stack-file.ts";
import { DEFAULT_BASES, REDIS_PORTS } from "../../../stack/supervisor/ports.ts";
import { dataFolderHolder } from "../../../stack/supervisor/processes/folder-lock.ts";
import {
  descendantPids,
  identify,
  isRunning,
  signal,
} from "../../../stack/supervisor/processes/process-identity.ts";
import { reservePort } from "../../../stack/supervisor/reserved-ports.ts";
import { repositoryPaths } from "../../../testing/rules/repository-files.ts";
import { useTempDir } from "../../../testing/temp-dir.ts";

const clone = useTempDir();
const dataDir = join(clone, ".local");
const env = {
  ...process.env,
  ...QUIET_WRANGLER_ENV,
  WRANGLER_REGISTRY_PATH: join(clone, "registry"),
};
const SLOW = { timeout: 120_000 };

beforeAll(() => {
  for (const path of repositoryPaths()) cpSync(join(ROOT, path), join(clone, path));
  symlinkSync(MODULES_DIR, join(clone, "node_modules"));
  // With one of the usual ports in use, the databases reserve others, for which no other test competes.
  const holder = createServer().on("error", () => undefined);
  holder.listen(DEFAULT_BASES.redisPort + REDIS_PORTS - 1, "127.0.0.1");
  return () => void holder.close();
});

const node = (...args: string[]) =>
  promisify(execFile)(process.execPath, args, { cwd: clone, env });
const family = (pid: number): number[] => [pid, ...descendantPids(pid)];

function addFile(name: string, text: string): void {
  writeFileSync(join(clone, name), text);
  onTestFinished(() => rmSync(join(clone, name)));
}

async function wranglerDev(variables: NodeJS.ProcessEnv = {}, command = "npx wrangler dev") {
  const [program = "", ...args] = command.split(" ");
  const port = await reservePort();
  // It gets its own process group, as in a terminal.
  const child = spawn(program, [...args, `--port=${port}`, "--inspector-port=0"], {
    cwd: clone,
    env: { ...env, ...variables },
    detached: true,
  });
  const pid = child.pid ?? expect.unreachable();
  const isFirst = dataFolderHolder(dataDir) === null;
  onTestFinished(async () => {
    signal(-pid, "SIGKILL");
    if (isFirst) await expect.poll(() => dataFolderHolder(dataDir)).toBeNull();
  });
  const wrangler = { pid, url: `http://localhost:${port}`, output: "" };
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (text) => {
      wrangler.output += text;
    });
  await expect.poll(() => wrangler.output, SLOW).toContain("Ready on");
  return wrangler;
}

const runningStack = () => readStack(dataDir) ?? expect.unreachable("No stack is running.");

function callKey({ url, key }: StackFile, init: RequestInit = {}) {
  const headers = { Authorization: `Bearer ${key}`, "Kv-Deadline-Ms": "10000" };
  return fetch(`${url}/quorum-consistency/keys/greeting`, { ...init, headers });
}

it("serves all ten patterns to the commands and the k6 scripts, also after a rebuild", async () => {
  addFile(".env", "GREETING=hello\n");
  const wrangler = await wranglerDev();
  const { pid, key, faults } = runningStack();
  expect(wrangler.output).toContain(`Console: ${wrangler.url}/#key=${key}`);
  expect(wrangler.output).toContain(`export URL=${wrangler.url} KEY=${key} CONTROL=${faults.url}`);
  expect(wrangler.output).toContain("Wrangler ignores .env");
  expect((await node("local/cli/smoke/main.ts")).stdout).toContain("10 passed, 0 failed");
  const journey = await node(
    "--experimental-vm-modules",
    "--eval",
    `const { ScriptRunner } = require("./loadtest/generator/script-runner.ts");
    const job = { path: path.resolve("loadtest/journeys/leaderboard.ts"), env: { KV_LAB_VUS: "1", KV_LAB_REQUESTS: "10" } };
    new ScriptRunner(console.log).run(job).then(() => process.exit());`,
  );
  expect(journey.stdout).toContain("holds");

  appendFileSync(join(clone, "functions/index.ts"), 'console.log("The new code runs.");\n');
  await expect.poll(() => wrangler.output, SLOW).toContain("The new code runs.");
  expect(runningStack().pid).toBe(pid);
  expect(wrangler.output).not.toContain("Another wrangler dev");
  await expect.poll(async () => (await fetch(wrangler.url)).text()).toContain(faults.url);

  await expect(node("local/cli/start.ts")).rejects.toThrow(`wrangler dev at ${wrangler.url}`);
  expect((await wranglerDev()).output).toContain(`already serves this checkout at ${wrangler.url}`);
});

it("leaves no process after Ctrl-C or kill -9, and keeps the data", async () => {
  const stops: Record<string, (npxPid: number) => void> = {
    "Ctrl-C": (npxPid) => signal(-npxPid, "SIGINT"),
    "kill -9 of Wrangler": () => signal(runningStack().worker.pid, "SIGKILL"),
    "kill -9 of npx": (npxPid) => signal(npxPid, "SIGKILL"),
    "kill -9 of npm run dev": (npmPid) => signal(npmPid, "SIGKILL"),
  };
  let stored: string | null = null;
  for (const [name, stop] of Object.entries(stops)) {
    const { pid } = await wranglerDev({}, name.includes("npm") ? "npm run dev --" : undefined);
    const stack = runningStack();
    if (stored !== null) expect(await (await callKey(stack)).text()).toBe(stored);
    expect((await callKey(stack, { method: "PUT", body: name })).ok).toBe(true);
    stored = name;
    const processes = [pid, stack.pid].flatMap(family).flatMap((one) => identify(one) ?? []);
    expect(processes).toContainEqual(identify(stack.redis.main.pid));
    stop(pid);
    await expect.poll(() => processes.filter(isRunning), { message: name }).toEqual([]);
    expect(
      [".dev.vars", ".local/stack.json"].filter((path) => existsSync(join(clone, path))),
    ).toEqual([]);
  }
});

it("keeps its console during types and a dry run, and deploys one without faults", async () => {
  const wranglerCommand = (...args: string[]) =>
    node("node_modules/wrangler/bin/wrangler.js", ...args);
  const builtPage = () => readFileSync(join(dataDir, "console/index.html"), "utf8");
  const { url } = await wranglerDev();
  await wranglerCommand("types", "--include-runtime=false");
  await wranglerCommand("deploy", "--dry-run");
  expect(await (await fetch(url)).text()).toContain(runningStack().faults.url);

  // The hook, as a real deploy runs it.
  const { stdout } = await node(
    "--eval",
    'process.env.WRANGLER_COMMAND = "deploy"; import("./local/build/console/build.ts")',
  );
  expect(builtPage()).not.toContain('name="faults"');
  expect(stdout).toContain("Restart that");
});

it("starts empty after .local is deleted", async () => {
  const first = await wranglerDev();
  expect((await callKey(runningStack(), { method: "PUT", body: "old" })).ok).toBe(true);
  signal(-first.pid, "SIGINT");
  await expect.poll(() => dataFolderHolder(dataDir)).toBeNull();
  rmSync(dataDir, { recursive: true, maxRetries: 5 });
  await wranglerDev();
  expect((await callKey(runningStack())).status).toBe(404);
});

it("starts nothing if the user has configured a database", async () => {
  addFile(".env", `DATABASE_URL=postgres://me:secret@127.0.0.1:${await reservePort()}/mine\n`);
  expect((await wranglerDev()).output).toContain("because you have set DATABASE_URL");
  expect(dataFolderHolder(dataDir)).toBeNull();
});

it("starts nothing for Wrangler's API", async () => {
  const { stdout } = await node(
    "--eval",
    `require("wrangler").unstable_startWorker({ config: "wrangler.toml", dev: { server: { port: 0 }, inspector: false } })
    .then((worker) => worker.ready.then(() => worker.dispose()));`,
    "dev",
  );
  expect(stdout).toContain("build:console");
  expect(stdout).not.toContain("local databases");
});

it("says why the databases cannot start, and lets Wrangler run", async () => {
  const port = await reservePort();
  const { output, url } = await wranglerDev({
    LOCAL_POSTGRES_URL: `postgres://me@127.0.0.1:${port}/mine`,
  });
  expect(output).toMatch(new RegExp(`${port}.*Wrangler runs without the local databases`, "s"));
  expect(await (await fetch(`${url}/bloom-sstable/stores`)).json()).toMatchObject({
    status: 503,
    detail: expect.stringContaining("`npm start`"),
  });
});
