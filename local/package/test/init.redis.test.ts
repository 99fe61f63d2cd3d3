import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished } from "vitest";
import { PATTERNS } from "../../../shared/patterns.ts";
import { ROOT } from "../../command/install-location.ts";
import { QUIET_WRANGLER } from "../../command/shell-environment.ts";
import { freeBases } from "../../testing/started-stack.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";

const WITHIN = { timeout: 60_000, interval: 100 };
const run = promisify(execFile);
const tool = (name: string) => join(ROOT, "node_modules", ".bin", name);
const init = (...args: readonly string[]) =>
  run(process.execPath, [join(ROOT, "local/package/init/main.ts"), ...args], {
    cwd: installed.folder,
  });

let installed: InstalledPackage;

beforeAll(async () => {
  const empty = await mkdtemp(join(tmpdir(), "empty-"));
  installed = await installPackage(empty);
  await rm(empty, { recursive: true });
});

afterAll(() => installed?.remove());

/** Runs `wrangler dev` until the test ends. */
async function dev(project: string) {
  const { port } = await freeBases();
  const child = spawn(tool("wrangler"), ["dev", "--port", `${port}`, "--inspector-port", "0"], {
    cwd: join(installed.folder, project),
    env: { ...process.env, ...QUIET_WRANGLER },
  });
  const ended = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGINT");
    await ended;
  });
  let said = "";
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => {
      said += text;
    });
  await expect.poll(() => said, WITHIN).toMatch(/Ready on|ERROR/);
  expect(said).not.toContain("ERROR");
  const call = async (method: string, path: string) => {
    const reply = await fetch(`http://localhost:${port}${path}`, { method });
    return { status: reply.status, body: await reply.text() };
  };
  return { call, said: () => said };
}

describe("the project that init writes", () => {
  it("limits and locks with wrangler alone", async () => {
    await init("small");
    const { call } = await dev("small");
    const fence = async () => JSON.parse((await call("POST", "/invoices")).body).fence;
    expect(await fence()).toBeLessThan(await fence());
    // A busy machine may let some pass uncounted, and the limit refills meanwhile.
    await expect.poll(async () => (await call("GET", "/")).status, WITHIN).toBe(429);
  });

  it("has right types with every pattern, and answers each request that init prints", async () => {
    const [first, ...others] = PATTERNS.map(({ id }) => id);
    const { stdout } = await init("all", "--with", `${first}`, "--with", others.join(","));
    await run(tool("tsc"), ["-p", join(installed.folder, "all")]).catch(({ stdout: faults }) =>
      expect.unreachable(faults),
    );
    const bindings = { ...inject("workerBindings"), INSTANCE: `init-${crypto.randomUUID()}` };
    const lines = Object.entries(bindings).map(([name, value]) => `${name}='${value}'\n`);
    await writeFile(join(installed.folder, "all", ".dev.vars"), lines.join(""));
    const { call, said } = await dev("all");
    const requests = [...stdout.matchAll(/curl (?:-X (\w+) )?http:\/\/localhost:\d+(\S+)/g)];
    expect(requests).toHaveLength(PATTERNS.length);
    for (const [, method = "GET", path = ""] of requests)
      expect({ path, ...(await call(method, path)) }, said()).toMatchObject({ path, status: 200 });
    await expect.poll(said, WITHIN).toMatch(/Mailing.*mug/s);
  });
});

describe("init", () => {
  it.for([
    [["--with", "streams"], 2, '--with has no pattern "streams". Did you mean line-streams?'],
    [["--with", "leaderboard", "cache-aside"], 2, "Write --with leaderboard,cache-aside"],
    [["package.json"], 1, "package.json is a file. Pass a folder."],
  ] as const)("refuses %j", async ([args, code, said]) => {
    const stderr = expect.stringContaining(said);
    await expect(init(...args)).rejects.toMatchObject({ code, stderr });
  });

  it("ends with 3 if lines must be added by hand", async () => {
    await init("again");
    await expect(init("again", "--with", "leaderboard")).rejects.toMatchObject({ code: 3 });
  });
});
