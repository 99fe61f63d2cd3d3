import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, it, onTestFinished } from "vitest";
import { DATA_DIR, ROOT } from "../command-support/install-location.ts";
import { readStack } from "../stack/stack-file.ts";
import { identify } from "../stack/supervisor/processes/process-identity.ts";
import { AS_WINDOWS } from "../testing/processes/as-windows.ts";
import { copyBundle } from "../testing/processes/prepared-data.ts";
import { freeBases } from "../testing/processes/started-stack.ts";
import { machinePathsIn } from "./test/machine-paths.ts";
import { expectWorkflowPasses } from "./test/workflow.ts";

const TIMEOUT_MS = 600_000;
const run = promisify(execFile);
const NPM = ["--no-audit", "--no-fund"];

function folderIn(parent: string): string {
  mkdirSync(parent, { recursive: true });
  const folder = mkdtempSync(join(parent, "package-test-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A tarball with only the commands. It is not built in `dist/`, which other tests may be packing. */
async function pack(): Promise<string> {
  // Provide a bundle of the current sources for the build to reuse.
  await copyBundle(join(DATA_DIR, "package"));
  // Build inside the project, because the build runs the commands to capture their --help.
  const folder = folderIn(DATA_DIR);
  await run(process.execPath, [join(import.meta.dirname, "build-stack.ts"), folder]);
  copyFileSync(join(ROOT, "package.json"), join(folder, "package.json"));
  const { stdout } = await run("npm", ["pack", "--ignore-scripts", "--json"], { cwd: folder });
  const [packed] = JSON.parse(stdout) as readonly { readonly filename: string }[];
  return join(folder, packed?.filename ?? "");
}

/**
 * Runs a command against a registry that only the project's `.npmrc` configures. Returns its output and the tokens that
 * the registry received.
 */
async function behindRegistry(app: string, command: readonly [string, ...string[]]) {
  const tokens = new Set<string | undefined>();
  const registry = createServer((request, response) => {
    tokens.add(request.headers.authorization);
    response.writeHead(403).end("{}");
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void registry.close());
  await once(registry, "listening");
  const address = `//127.0.0.1:${(registry.address() as AddressInfo).port}/`;
  writeFileSync(join(app, ".npmrc"), `registry=http:${address}\n${address}:_authToken=ours\n`);
  const [cwd, cache] = [join(app, "worker"), join(app, "other-cache")];
  const { PATH } = process.env;
  const env = { PATH, HOME: cache, EDGE_KV_PATTERNS_CACHE: cache };
  const { stderr } = await run(command[0], command.slice(1), { cwd, env }).catch((error) => error);
  rmSync(join(app, ".npmrc"));
  return { stderr, tokens: [...tokens] };
}

describe("the installed package", () => {
  it("starts a stack in an empty folder, Ctrl-C leaves no process, and the workflow for CI passes", {
    timeout: TIMEOUT_MS,
  }, async ({ expect }) => {
    const app = folderIn(tmpdir());
    await run("npm", ["install", ...NPM, await pack()], { cwd: app });
    expect(machinePathsIn(app)).toEqual([]);
    const { port, redisPort } = await freeBases();
    const command = join(app, "node_modules", ".bin", "edge-kv-patterns");
    const env = { ...process.env, EDGE_KV_PATTERNS_CACHE: join(app, "cache") };
    const help = await run(command, ["start", "--help"], { cwd: app, env });
    expect(help.stdout).toContain("Usage: npx edge-kv-patterns start [options]");
    await run(command, ["init", "worker"], { cwd: app, env });
    const written = JSON.parse(readFileSync(join(app, "worker", "package.json"), "utf8"));
    expect(written.dependencies["edge-kv-patterns"]).toMatch(/^file:edge-kv-patterns-.*\.tgz$/);
    const options = ["--customers", "1", "--requests", "1", "--patterns", "leaderboard"];
    const bill = await run(command, ["costs", ...options], { cwd: app, env });
    expect(bill.stdout).toContain("A MONTH COSTS $0.00");
    expect(existsSync(join(app, "cache"))).toBe(false);

    const windows = {
      ...AS_WINDOWS,
      PATH: app,
      EDGE_KV_PATTERNS_CACHE: join(app, "windows-cache"),
    };
    const onWindows = (...args: string[]) =>
      run(process.execPath, [command, ...args], { cwd: app, env: windows });
    await expect(onWindows("dev")).rejects.toThrow(/WSL 2.*npx wrangler dev/s);
    expect(existsSync(windows.EDGE_KV_PATTERNS_CACHE)).toBe(false);
    await expect(onWindows("doctor")).rejects.toThrow(/could not be installed.*WSL 2/s);
    expect((await onWindows("init", "on-windows")).stdout).toContain("npx wrangler dev");

    const refused = await behindRegistry(app, [command, "redis"]);
    expect(refused.tokens).toEqual(["Bearer ours"]);
    expect(refused.stderr).toMatch(
      /\(first use only\): a Redis client \(1 MB\)\.\n(.*\n)*The npm registry denied access/,
    );
    const unusable = { cwd: app, env: { ...env, EDGE_KV_PATTERNS_CACHE: import.meta.filename } };
    await expect(run(command, ["redis"], unusable)).rejects.toThrow("with EDGE_KV_PATTERNS_CACHE");

    const stack = spawn(
      command,
      ["start", "--port", String(port), "--redis-port", String(redisPort)],
      { cwd: app, env },
    );
    onTestFinished(() => void stack.kill("SIGTERM"));
    let printed = "";
    for (const stream of [stack.stdout, stack.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => {
        printed += text;
      });
    const data = join(app, ".edge-kv-patterns");
    await expect
      .poll(() => stack.exitCode !== null || printed.includes("For your own Worker"), {
        timeout: TIMEOUT_MS,
      })
      .toBe(true);
    expect(printed).toContain("Ready after");
    const parts = ["libraries", "miniflare", "postgres", "redis"] as const;
    expect(readdirSync(join(app, "cache")).sort()).toEqual(["code", ...parts]);
    const running = readStack(data);
    const answer = await fetch(`${running?.url}/health/ready`);
    expect(answer.status).toBe(200);
    // The file may be the user's own. A stopping stack removes only a file that it wrote itself.
    expect(existsSync(join(app, ".dev.vars"))).toBe(false);
    expect(await (await fetch(`${running?.url}`)).text()).toContain(
      `content="${running?.faults.url}"`,
    );
    expect((await fetch(`${running?.url}/console/main.js`)).status).toBe(200);
    const textAt = async (path: string) => (await fetch(`${running?.faults.url}${path}`)).text();
    expect(await textAt("/report")).toMatch(/This is an example.*edge-kv-patterns lab/);
    expect(await textAt("/functions/leaderboard/README.md")).toMatch(/^# Leaderboard/);
    const recorded = readFileSync(join(data, "processes.json"), "utf8");
    const pids = (JSON.parse(recorded) as { pid: number }[]).map(({ pid }) => pid);

    stack.kill("SIGINT");
    await once(stack, "exit");

    expect([...pids, running?.pid ?? 0].filter((pid) => identify(pid) !== null)).toEqual([]);
    expect(readFileSync(join(data, ".gitignore"), "utf8")).toBe("*\n");

    await expectWorkflowPasses(expect, app, env);
  });
});
