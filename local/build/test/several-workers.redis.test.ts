/** The two Workers of `docs/guides/several-workers.md`, with that page's files and commands, on the installed package. */
import { execFile } from "node:child_process";
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { parse } from "jsonc-parser";
import { afterAll, beforeAll, expect, inject, it, onTestFinished, vi } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import type { Kv } from "../../../shared/client/patterns/create-kv.ts";
import { PATTERNS, type PatternId } from "../../../shared/patterns.ts";
import { readApp } from "../../cli/dev/app-file.ts";
import { createTestApp } from "../../cli/harness/index.ts";
import { RUN_STORES_VARIABLE } from "../../cli/project/store-variables.ts";
import { MODULES_DIR, ROOT } from "../../command-support/install-location.ts";
import { QUIET_WRANGLER_ENV } from "../../command-support/shell-environment.ts";
import { keyHash } from "../../stack/supervisor/secrets.ts";
import { parseAppFiles } from "../../testing/pages/page-examples.ts";
import { readRepositoryFile } from "../../testing/rules/repository-files.ts";
import { useTempDir } from "../../testing/temp-dir.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";
import { runDev } from "./run-dev.ts";

const GUIDE = readRepositoryFile("docs/guides/several-workers.md");
const MERGE_STEPS = readRepositoryFile("docs/recovery.md").split("## Merge an app")[1] ?? "";
const FILES = parseAppFiles(GUIDE, "several-workers");
const HOUR_MS = 3_300_000;

const sources = useTempDir();
let installed: InstalledPackage;
const inApp = (...path: string[]) => join(installed.folder, ...path);

beforeAll(async () => {
  for (const [path, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(sources, path)), { recursive: true });
    writeFileSync(join(sources, path), text);
  }
  installed = await installPackage(sources);
  for (const name of ["wrangler", "vitest"])
    symlinkSync(join(MODULES_DIR, name), inApp("node_modules", name));
});

afterAll(() => installed?.remove());

/** The arguments of the page's first or a later use of a command. */
function guideArguments(command: string, index = 0, page = GUIDE): string[] {
  const uses = [...page.matchAll(new RegExp(`npx edge-kv-patterns ${command} (.*)`, "g"))];
  return uses[index]?.[1]?.split(" ") ?? expect.unreachable(`The page lacks ${command}.`);
}

async function run(module: string, args: readonly string[], cwd = inApp("site")): Promise<string> {
  const PATH = [join(MODULES_DIR, ".bin"), process.env["PATH"]].join(delimiter);
  const options = { cwd, env: { PATH, ...QUIET_WRANGLER_ENV, NO_COLOR: "1" } };
  return (
    await promisify(execFile)(process.execPath, [join(ROOT, "local/cli", module), ...args], options)
  ).stdout;
}

async function dev(first: "site" | "jobs", cwd = inApp("site")) {
  const args = guideArguments("dev", first === "site" ? 0 : 1);
  const running = await runDev(cwd, [
    ...args,
    ...(args.includes("--") ? [] : ["--"]),
    "--inspector-port",
    "0",
  ]);
  const app = readApp(running.dataDir) ?? expect.unreachable();
  return { ...running, kv: createClient({ ...app, deadlineMs: 60_000 }) };
}

/** Uses each pattern once, and returns how many such uses each has seen. */
async function countUses(kv: Kv): Promise<Record<PatternId, unknown>> {
  const addOne = (count: unknown) => Number(count ?? 0) + 1;
  const id = crypto.randomUUID();
  const limiter = kv.limiter({
    name: "uses",
    algorithm: "gcra",
    limit: 10,
    windowMs: 24 * HOUR_MS,
  });
  const lease = await kv.request("POST /distributed-lock/{space}/locks/{name}/acquire", {
    path: { space: "uses", name: "uses" },
    body: { owner: id, ttlMs: 300_000, waitMs: 0 },
  });
  await kv.request("POST /session-store/sessions", { body: { userId: "ann", device: id } });
  await kv.topic("uses").send(id);
  return {
    "bloom-sstable": await kv.store("uses").increment("uses"),
    "cache-aside": (await kv.cached("uses", () => id, { ttlMs: HOUR_MS })) === id ? 1 : 2,
    "coordinator-ring": await kv.ring.update("uses", addOne),
    "distributed-lock": lease.error?.code === "held" ? 2 : (lease.error ?? 1),
    leaderboard: (await kv.leaderboard("uses", { mode: "increment" }).submit("ann", 1)).score,
    "line-streams": (await kv.topic("uses").stats()).length,
    "quorum-consistency": await kv.quorum.update("uses", addOne),
    "rate-limiting": 10 - (await limiter.check("ann")).remaining,
    "session-store": (await kv.sessions("ann").list()).length,
    "sharding-replica": await kv.shards.update("uses", addOne),
  };
}

const allSaw = (uses: number) => Object.fromEntries(PATTERNS.map(({ id }) => [id, uses]));

it("compile", async () => {
  const modules = Object.keys(FILES).filter((path) => path.endsWith(".ts"));
  writeFileSync(inApp("all.ts"), modules.map((path) => `import "./${path}";`).join("\n"));
  expect(await installed.typeFaults("bundler", { skipLibCheck: true })).toBe("");
});

it("share all ten patterns under dev", async () => {
  const site = await dev("site");
  expect(await countUses(site.kv)).toEqual(allSaw(1));
  await site.call("POST", "/likes");
  await expect(run("dev/main.ts", [])).rejects.toThrow("several-workers.md");
  await site.stop("SIGINT");

  const jobs = await dev("jobs");
  expect(await countUses(jobs.kv)).toEqual(allSaw(2));
  expect((await jobs.call("GET", "/cdn-cgi/local/scheduled")).status).toBe(200);
  await expect.poll(() => jobs.kv.store("stats").get("report")).toEqual({ likes: 1 });
  await jobs.stop("SIGINT");
  expect(site.output() + jobs.output()).not.toContain("several-workers.md");
  expect(["site", "jobs"].filter((name) => existsSync(inApp(name, ".dev.vars")))).toEqual([]);
});

it("share all ten patterns and their metrics in createTestApp", async () => {
  vi.stubEnv(RUN_STORES_VARIABLE, JSON.stringify(inject("workerBindings")));
  onTestFinished(() => void vi.unstubAllEnvs());
  const key = crypto.randomUUID();
  const scopes = ["read", "write", "admin", "operator"];
  const secrets = {
    API_KEYS: JSON.stringify([{ id: "own", sha256: keyHash(key), tenant: "main", scopes }]),
  };
  const app = createTestApp({
    root: inApp("site"),
    secrets,
    workers: [{ configPath: "../jobs/wrangler.jsonc", secrets }],
  });
  onTestFinished(() => app.close());
  await app.listen();
  const clientOf = (name: string) =>
    createClient({
      url: `http://${name}/_kv`,
      key,
      deadlineMs: 60_000,
      fetch: async (url, init) =>
        (await app.getWorker(name).fetch(url, init as object)) as Response,
    });

  expect(await countUses(clientOf("jobs"))).toEqual(allSaw(1));
  const headers = { Authorization: `Bearer ${key}` };
  await expect
    .poll(async () => (await app.fetch("/metrics", { headers })).text())
    .toMatch(/requests_total\{.*leaderboard.*\} [1-9]/);
  expect(await countUses(clientOf("site"))).toEqual(allSaw(2));
});

it("pass the page's own test", async () => {
  expect(await run("exec/main.ts", guideArguments("exec"))).toMatch(/Tests +1 passed/);
});

it.for([0, 1])("pass doctor and a dry run of deploy %i", async (index) => {
  const output = await run("doctor/main.ts", [...guideArguments("doctor", index), "--dry-run"]);
  expect(output).toContain("--dry-run: exiting now");
  // A dry run cannot list the secrets, and the page's configurations have no Previews.
  expect(output.match(/(?<=^warning +)\w+/gm)).toEqual(["Previews", "secrets"]);
});

it("reach the staging owner from staging", async () => {
  const { env } = parse(GUIDE.slice(GUIDE.indexOf('{\n  "env"')).split("```")[0] ?? "");
  const inStaging = (name: string, staging: object) => {
    const configPath = inApp(name, "staging.json");
    writeFileSync(
      configPath,
      JSON.stringify({ ...parse(FILES[`${name}/wrangler.jsonc`] ?? ""), env: { staging } }),
    );
    return { configPath, env: "staging" };
  };
  const app = createTestApp({
    ...inStaging("jobs", env.staging),
    workers: [inStaging("site", { vars: env.staging.vars })],
  });
  onTestFinished(() => app.close());
  await app.listen();
  await app.getWorker("site-staging").fetch("/likes", { method: "POST" });
  expect(await app.kv.store("stats").get("likes")).toBe(1);
});

it("keep their stores when a split app is merged", async () => {
  cpSync(sources, inApp("split"), { recursive: true });
  const [cwd, configPath] = [inApp("split/site"), inApp("split/jobs/wrangler.jsonc")];
  const exports = { SstableStore: { type: "durable-object", storage: "sqlite" } };
  const merged = { ...parse(readFileSync(configPath, "utf8")), exports };
  const bindings = merged.durable_objects.bindings.filter(
    ({ name }: { name: string }) => name !== "SSTABLE_STORE",
  );
  writeFileSync(configPath, JSON.stringify({ ...merged, durable_objects: { bindings } }));
  appendFileSync(
    inApp("split/jobs/src/index.ts"),
    'export { SstableStore } from "edge-kv-patterns/durable-objects";',
  );
  const withoutTarget = (args: string[]) => args.slice(0, args.indexOf("--target"));

  const before = await dev("jobs", cwd);
  expect(before.output().match(/their own SstableStore/g)).toHaveLength(1);
  for (const key of ["both", "jobs"]) await before.kv.store("stats").set(key, "of jobs");
  await run("backup/export.ts", withoutTarget(guideArguments("export", 1, MERGE_STEPS)), cwd);
  await before.stop("SIGINT");

  writeFileSync(configPath, JSON.stringify(merged));
  const stats = (await dev("jobs", cwd)).kv.store("stats");
  expect(await stats.get("jobs")).toBeNull();
  await stats.set("both", "of site");
  await run("backup/import.ts", withoutTarget(guideArguments("import", 0, MERGE_STEPS)), cwd);
  expect([await stats.get("both"), await stats.get("jobs")]).toEqual(["of site", "of jobs"]);
});
