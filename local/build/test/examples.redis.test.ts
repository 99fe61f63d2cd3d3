import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { delimiter, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { afterAll, assert, beforeAll, describe, it, onTestFinished } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import { replaceOrThrow } from "../../../shared/testing/program-edits.ts";
import { QUIET_WRANGLER_ENV } from "../../command-support/shell-environment.ts";
import { shellQuote } from "../../command-support/suggest-command.ts";
import { copyPostgresTemplate } from "../../stack/neon-http/test/temporary-postgres.ts";
import { derivePageKey } from "../../stack/supervisor/secrets.ts";
import { expectLinesWork, readCodeBlocks } from "../../testing/pages/readme-examples.ts";
import { launchBrowser } from "../../testing/processes/browser.ts";
import { moduleWorker, startMiniflare } from "../../testing/processes/miniflare.ts";
import { copyBundle } from "../../testing/processes/prepared-data.ts";
import { freeBases, type StartedStack, startStack } from "../../testing/processes/started-stack.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";

const ROOT = resolve(import.meta.dirname, "../../..");
const LINES_MAX = 120;
const WITHIN = { timeout: 60_000, interval: 100 };

const run = promisify(execFile);
const PATH = [join(ROOT, "node_modules", ".bin"), process.env["PATH"]].join(delimiter);

let installed: InstalledPackage;
let running: StartedStack;

beforeAll(async () => {
  installed = await installPackage(join(ROOT, "examples"));
  // The packages that `npm install` would add for each example. This repository already has them.
  for (const name of ["@types/node", "undici-types", "vite", "vitest", "wrangler"]) {
    const place = join("node_modules", name);
    await mkdir(dirname(join(installed.folder, place)), { recursive: true });
    await symlink(join(ROOT, place), join(installed.folder, place));
  }
  const dataDir = join(installed.folder, ".edge-kv-patterns");
  running = await startStack({ bases: await freeBases(), dataDir });
});

afterAll(async () => {
  await stopped(running.process);
  await installed.remove();
});

async function stopped(child: ChildProcess): Promise<number | null> {
  child.kill("SIGINT");
  if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
  return child.exitCode;
}

/** Runs a command from an example's page, such as `npm run dev`, until the test ends. It bypasses npm to save time. */
function start(example: string, command: string, env: NodeJS.ProcessEnv = {}, more = "") {
  const cwd = join(installed.folder, example);
  const read = (file: string) => readFileSync(join(cwd, file), "utf8");
  assert(read("README.md").includes(`${command}\n`), `the page does not say ${command}`);
  const script = JSON.parse(read("package.json")).scripts[command.replace(/^npm (run )?/, "")];
  const child = spawn("sh", ["-c", `exec ${script} ${more}`], {
    cwd,
    env: { ...process.env, ...QUIET_WRANGLER_ENV, NO_COLOR: "1", PATH, ...env },
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (text: Buffer) => {
      output += text.toString();
    });
  onTestFinished(async () => {
    await stopped(child);
  });
  const ended = once(child, "close").then(([code]) => ({ code, output }));
  return { child, output: () => output, ended };
}

/** This installation has no commands, so `edge-kv-patterns <command>` runs the same module of the checkout. */
async function withCommand(module: string, dataDir: string) {
  const command = [process.execPath, join(ROOT, module), "--data", dataDir];
  const script = `#!/bin/sh\nshift\nexec ${command.map(shellQuote).join(" ")} "$@"\n`;
  const bin = await mkdtemp(join(installed.folder, "bin-"));
  await writeFile(join(bin, "edge-kv-patterns"), script, { mode: 0o755 });
  return { PATH: [bin, PATH].join(delimiter) };
}

async function openPage(url: string) {
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(url);
  return page;
}

describe("the examples, with the installed package", () => {
  it.for(["shop", "browser"])("%s is short, and compiles", async (example, { expect }) => {
    const sources = join(installed.folder, example, "src");
    for (const file of await readdir(sources)) {
      const text = await readFile(join(sources, file), "utf8");
      expect(text.split("\n").length, file).toBeLessThan(LINES_MAX);
    }
    await run("tsc", ["-p", dirname(sources)], { env: { PATH } });
  });

  it("the shop passes its own tests", { timeout: 180_000 }, async ({ expect }) => {
    const dataDir = join(installed.folder, ".edge-kv-patterns");
    await copyBundle(join(dataDir, "exec"));
    const env = await withCommand("local/cli/exec/main.ts", dataDir);
    const { code, output } = await start("shop", "npm test", env).ended;
    expect(code, output).toBe(0);
  });

  it("the shop behaves as documented", { tags: "browser", timeout: 180_000 }, async ({
    expect,
  }) => {
    const { port, redisPort } = await freeBases();
    const dataDir = join(installed.folder, "shop", ".edge-kv-patterns");
    await copyPostgresTemplate(join(dataDir, "postgres"));
    const env = await withCommand("local/cli/dev/main.ts", dataDir);
    const dev = start("shop", "npm run dev", env, `--port ${port} --redis-port ${redisPort}`);
    await expect.poll(dev.output, WITHIN).toContain("Ready on");
    const page = await openPage(`http://localhost:${port}`);
    await page.getByLabel("Add Mug").click();
    await page.getByLabel("Your name").fill("Ann");
    await page.getByText("Order for €12.00").click();
    await page.getByText("Thank you").waitFor();
    await expect.poll(dev.output, WITHIN).toContain("Invoice 1: Ann, 1200 cents");
    await page.reload();
    expect(await page.getByRole("listitem").allTextContents()).toEqual(["Ann €12.00"]);
  });

  it("a browser shows the ranking", { tags: "browser" }, async ({ expect }) => {
    const { url, key } = running.stack;
    await expectLinesWork(expect, "examples/browser/README.md", { url, key, times: 1 });
    const { port } = await freeBases();
    const env = { VITE_URL: url, VITE_KEY: derivePageKey(key) };
    const { output } = start("browser", "npm run dev", env, `--port ${port} --strictPort`);
    await expect.poll(output, WITHIN).toContain("ready in");
    const page = await openPage(`http://localhost:${port}`);
    expect(await page.getByRole("listitem").innerHTML()).toBe("ann<b>4,200</b>");
    const headers = { Authorization: `Bearer ${env.VITE_KEY}` };
    expect((await fetch(`${url}/cache-aside/items`, { headers })).status).toBe(403);
  });
});

describe("the service in the installed package", () => {
  it("serves the whole OpenAPI document, although the build removes its sources", async ({
    expect,
  }) => {
    const entry = 'export { default } from "edge-kv-patterns/worker";';
    await writeFile(join(installed.folder, "service.ts"), entry);
    const { code } = await installed.bundle("service.ts");
    const packed = startMiniflare([moduleWorker(code)]);
    onTestFinished(() => packed.dispose());
    const served = await (await packed.dispatchFetch("http://service/openapi.json")).text();
    expect(served === (await (await fetch(`${running.stack.url}/openapi.json`)).text())).toBe(true);
  });
});

describe("the programs of the pages, with the installed package", () => {
  /** Runs a program next to the installed package, and resolves with its output. */
  const node = async (program: string, env: Readonly<Record<string, string>>) => {
    const args = ["--input-type=module-typescript", "--eval", program];
    const options = { cwd: installed.folder, env: { ...process.env, ...env } };
    return (await run(process.execPath, args, options)).stdout.trim();
  };

  it("do work under a lock", async ({ expect }) => {
    const [client = ""] = await readCodeBlocks("docs/service.md");
    const { url, key } = running.stack;
    expect(await node(client, { URL: url, KEY: key })).toBe("Only one at a time");
  });

  it("consume a queue until SIGTERM", async ({ expect }) => {
    const blocks = await readCodeBlocks("docs/guides/manage-queues.md");
    const [client, consumer] = blocks.slice(
      blocks.findIndex((code) => code.includes("createClient(")),
    );
    const { url, key } = running.stack;
    const videos = createClient({ url, key }).topic("videos");
    await videos.send({ id: "1", name: "intro" });
    const file = join(installed.folder, "consumer.mts");
    await writeFile(file, `${client}${consumer}`);
    const program = run(process.execPath, [file], { env: { URL: url, KEY: key } });
    onTestFinished(() => void program.child.kill("SIGKILL"));
    const drained = { groups: [{ group: "encoders", lag: 0, pending: 0, dead: 0 }] };
    await expect.poll(() => videos.stats(), WITHIN).toMatchObject(drained);
    program.child.kill("SIGTERM");
    expect((await program).stdout).toBe("Encoding intro\n");
  });

  it("show a ranking on a static page, with one file", { tags: "browser" }, async ({ expect }) => {
    const { url, key } = running.stack;
    const board = { order: "desc", mode: "best", tie: "earliest" } as const;
    await createClient({ url, key }).leaderboard("static", board).submit("ada", 1);
    const manual = await readFile(join(ROOT, "docs", "service.md"), "utf8");
    const [, file = "", shown = ""] = /copy `(\S+\.js)`.*?```html\n(.*?)```/is.exec(manual) ?? [];
    const filled = replaceOrThrow(shown, /url: ".*", key: ".*"/, `url: "${url}", key: "${key}"`);
    const html = replaceOrThrow(filled, "arena", "static");
    const code = await readFile(join(installed.folder, file));
    const server = createServer(({ url: path }, response) => {
      if (path === "/client.js") response.setHeader("Content-Type", "text/javascript").end(code);
      else response.setHeader("Content-Type", "text/html").end(html);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    const page = await openPage(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    await expect.poll(() => page.locator("body").innerText(), WITHIN).toBe("ada");
  });
});
