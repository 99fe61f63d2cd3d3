/** @module Runs `dev` around a small server, which takes the place of a task runner. */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { identify } from "../../stack/supervisor/processes/process-identity.ts";
import { reserveDefaultPorts } from "../../stack/supervisor/reserved-ports.ts";
import { projectFolder } from "../project/test/project-folder.ts";
import { readApp } from "./app-file.ts";

/** Like Turborepo, it gives its task a process group and an environment of its own. */
const RUNNER = `
const task = require("child_process").spawn("/bin/sleep", ["120"], { detached: true, env: {}, stdio: "ignore" });
console.log("task " + task.pid, "secret", process.env.SECRET);
const server = require("http").createServer((_, response) => response.writeHead(404).end());
server.listen(0, "127.0.0.1", () => console.log("Ready on http://127.0.0.1:" + server.address().port));`;
const CONFIGS = "-c site/wrangler.toml -c jobs/wrangler.toml";

it.for([`${CONFIGS} -- node runner.cjs`, `-- node runner.cjs wrangler dev ${CONFIGS}`])(
  "dev %s shares the first Worker's stores, and leaves nothing behind",
  async (line) => {
    const { dir, read } = projectFolder({
      "runner.cjs": RUNNER,
      "site/wrangler.toml": "",
      "site/.dev.vars": "SECRET=mine\n",
      "jobs/wrangler.toml": "",
    });
    // As another project does while it starts.
    await reserveDefaultPorts();
    const args = [join(import.meta.dirname, "main.ts"), "--with", "redis", ...line.split(" ")];
    const dev = spawn(process.execPath, args, { cwd: dir, stdio: ["ignore", "pipe", "inherit"] });
    onTestFinished(() => void dev.kill());
    let output = "";
    dev.stdout.on("data", (text) => {
      output += text;
    });
    await expect.poll(() => output, { timeout: 60_000 }).toContain("Ctrl-C");

    const shared = parseEnv(read("jobs/.dev.vars"));
    expect(parseEnv(read("site/.dev.vars"))).toEqual({ ...shared, SECRET: "mine" });
    expect(shared["UPSTASH_REDIS_REST_URL"]).toMatch(/:\d{5}$/);
    expect(output).not.toContain("secret mine");
    const folders = [".", "site"].map((name) => join(dir, name, ".edge-kv-patterns"));
    expect(folders.map((folder) => existsSync(join(folder, "redis")))).toEqual([false, true]);
    expect(folders.map(readApp)).not.toContain(null);
    const task = Number(/task (\d+)/.exec(output)?.[1]);
    expect(identify(task)).not.toBeNull();

    dev.kill("SIGINT");
    await once(dev, "close");
    expect(identify(task)).toBeNull();
    expect(existsSync(join(dir, "jobs/.dev.vars"))).toBe(false);
  },
);

it("says that it overrides a Worker's local database, and how to keep it", async () => {
  const { dir } = projectFolder({
    "print.cjs": `console.log("exported: " + process.env.UPSTASH_REDIS_REST_URL);
console.log(require("fs").readFileSync("site/.dev.vars", "utf8"));`,
    "board.ts":
      'import { leaderboard } from "edge-kv-patterns/leaderboard"; export default leaderboard();',
    "site/index.ts": 'export { default } from "../board.ts";',
    "site/wrangler.toml": 'main = "index.ts"',
    "jobs/wrangler.toml": 'vars.UPSTASH_REDIS_REST_URL = "http://localhost:8079"',
  });
  await reserveDefaultPorts();
  const args = [join(import.meta.dirname, "main.ts"), ...`${CONFIGS} -- node print.cjs`.split(" ")];
  const env = { ...process.env, UPSTASH_REDIS_REST_URL: undefined };
  const output = execFileSync(process.execPath, args, { cwd: dir, env, encoding: "utf8" });
  expect(output).toMatch(/UPSTASH_REDIS_REST_URL=.*127\.0\.0\.1/);
  expect(output).toContain("exported: http://127.0.0.1");
  expect(output).toMatch(/overrides UPSTASH_REDIS_REST_URL from jobs.*into jobs\/\.dev\.vars/);
});

it.for([
  ["vite --host", "", "server: { fs: { deny: ["],
  ["node --version", 'assets.directory = "."', ".assetsignore:\n.edge-kv-patterns\n.dev.vars"],
] as const)("writes no secrets that %s would serve with %j", ([command, config, fix]) => {
  const { dir } = projectFolder({ "wrangler.toml": config });
  const args = [join(import.meta.dirname, "main.ts"), "--", ...command.split(" ")];
  const { status, stderr } = spawnSync(process.execPath, args, { cwd: dir, encoding: "utf8" });
  expect({ status, stderr }).toEqual({ status: 1, stderr: expect.stringContaining(fix) });
  expect(existsSync(join(dir, ".edge-kv-patterns/secrets.json"))).toBe(false);
});
