import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, it, onTestFinished } from "vitest";
import { DATA_DIR, ROOT } from "../command/origin.ts";
import { readStack } from "../stack-file.ts";
import { identify } from "../supervisor/processes/process-identity.ts";
import { copyBundle } from "../testing/prepared-data.ts";
import { freeBases } from "../testing/started-stack.ts";
import { folderSizeMb } from "./progress.ts";

const TIMEOUT_MS = 240_000;
const run = promisify(execFile);
const NPM = ["--prefer-offline", "--no-audit", "--no-fund"];

function folderIn(parent: string): string {
  mkdirSync(parent, { recursive: true });
  const folder = mkdtempSync(join(parent, "package-test-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A tarball with the commands alone. Not built in `dist/`, which other tests may be packing. */
async function pack(): Promise<string> {
  // The Worker of the present sources, so that the build finds it.
  await copyBundle(join(DATA_DIR, "package"));
  // In the project, because the build runs the commands for their --help.
  const folder = folderIn(DATA_DIR);
  await run(process.execPath, [join(import.meta.dirname, "build-stack.ts"), folder]);
  copyFileSync(join(ROOT, "package.json"), join(folder, "package.json"));
  const { stdout } = await run("npm", ["pack", "--ignore-scripts", "--json"], { cwd: folder });
  const [packed] = JSON.parse(stdout) as readonly { readonly filename: string }[];
  return join(folder, packed?.filename ?? "");
}

describe("the installed package", () => {
  it("starts a stack in an empty folder, and Ctrl-C leaves no process", {
    timeout: TIMEOUT_MS,
  }, async ({ expect }) => {
    const app = folderIn(tmpdir());
    await run("npm", ["install", ...NPM, await pack()], { cwd: app });
    const { port, redisPort } = await freeBases();
    const command = join(app, "node_modules", ".bin", "edge-kv-patterns");
    const env = { ...process.env, EDGE_KV_PATTERNS_CACHE: join(app, "cache") };
    const help = await run(command, ["start", "--help"], { cwd: app, env });
    expect(help.stdout).toContain("Usage: npx edge-kv-patterns start [options]");
    await run(command, ["init", "worker"], { cwd: app, env });
    const written = JSON.parse(readFileSync(join(app, "worker", "package.json"), "utf8"));
    expect(written.dependencies["edge-kv-patterns"]).toMatch(/^file:edge-kv-patterns-.*\.tgz$/);
    expect(existsSync(join(app, "cache"))).toBe(false);

    const stack = spawn(
      command,
      ["start", "--port", String(port), "--redis-port", String(redisPort)],
      { cwd: app, env },
    );
    onTestFinished(() => void stack.kill("SIGTERM"));
    let said = "";
    for (const stream of [stack.stdout, stack.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => {
        said += text;
      });
    const data = join(app, ".edge-kv-patterns");
    await expect
      .poll(() => stack.exitCode !== null || said.includes("For your own Worker"), {
        timeout: TIMEOUT_MS,
      })
      .toBe(true);
    expect(said).toContain("Ready after");
    const [, promisedMb = ""] = /and (\d+) MB on disk/.exec(said) ?? [];
    const sizeMb = folderSizeMb(join(app, "cache")) ?? 0;
    expect(Math.abs(sizeMb / Number(promisedMb) - 1)).toBeLessThan(0.15);
    const running = readStack(data);
    const answer = await fetch(`${running?.url}/health/ready`);
    expect(answer.status).toBe(200);
    // It may be the user's own. The end of a stack removes the one that it has written.
    expect(existsSync(join(app, ".dev.vars"))).toBe(false);
    expect(await (await fetch(`${running?.url}`)).text()).toContain(
      `content="${running?.faults.url}"`,
    );
    expect((await fetch(`${running?.url}/console/main.js`)).status).toBe(200);
    const recorded = readFileSync(join(data, "processes.json"), "utf8");
    const pids = (JSON.parse(recorded) as { pid: number }[]).map(({ pid }) => pid);

    stack.kill("SIGINT");
    await once(stack, "exit");

    expect([...pids, running?.pid ?? 0].filter((pid) => identify(pid) !== null)).toEqual([]);
    expect(readFileSync(join(data, ".gitignore"), "utf8")).toBe("*\n");
  });
});
