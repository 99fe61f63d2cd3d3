import { symlinkSync } from "node:fs";
import { join, relative } from "node:path";
import { describe, expect, it } from "vitest";
import { type Files, projectFolder } from "../project/test/project-folder.ts";
import { urlWatcher } from "./app-command.ts";
import { chooseDataDir, stateDirs } from "./app-data.ts";
import { otherServerPorts, reserveWranglerPorts } from "./app-ports.ts";
import { readRun } from "./app-run.ts";
import { variablesFile } from "./app-variables.ts";
import { outsideOwnerWarnings, usesPackage, workerStores } from "./app-workers.ts";
import { findServedSecrets } from "./vite.ts";

const [SITE, JOBS] = ["site/wrangler.toml", "jobs/wrangler.toml"] as const;
const DATA = ".edge-kv-patterns";
const PLUGIN = 'import "@cloudflare/vite-plugin";';
const TURBO = "turbo run dev";

const devScript = (dev: string) => JSON.stringify({ scripts: { dev } });
const boundTo = (owner: string) =>
  `durable_objects.bindings = [{ name = "LOCK_SERVER", class_name = "LockServer", script_name = "${owner}" }]\n`;

function workspace(files: Files = {}) {
  const { dir, write } = projectFolder({
    "package.json": "{}",
    [SITE]: 'name = "site"',
    [JOBS]: 'name = "jobs"',
    ...files,
  });
  const run = (command: string, configs: readonly string[] = [SITE, JOBS]) =>
    readRun({ configs, passedOn: command.match(/\S+/g) ?? [], cwd: dir, env: {} });
  const variablesPaths = (...args: Parameters<typeof run>) =>
    run(...args).workers.map((worker) => relative(dir, variablesFile(worker).path));
  return { dir, write, run, variablesPaths };
}

describe("-c beside a command", () => {
  it("follows each package's script, and leaves the command as it is", () => {
    const { run, variablesPaths } = workspace({
      "jobs/package.json": devScript("wrangler dev --env-file mine"),
    });
    expect(variablesPaths(TURBO)).toEqual(["site/.dev.vars", "jobs/mine"]);
    expect(run(TURBO).words.join(" ")).toBe(TURBO);
  });

  it("is passed on to wrangler dev", () => {
    expect(workspace().run("wrangler dev").words.slice(2)).toEqual([
      "--config",
      SITE,
      "--config",
      JOBS,
    ]);
  });

  it.for(["typo.toml", "jobs"])("rejects %s", (name) => {
    expect(() => workspace().run(TURBO, [SITE, name])).toThrow(`${name} is not a file`);
  });

  it("warns about each project that Vite serves, with or without a script", () => {
    const { run } = workspace({
      "site/vite.config.js": PLUGIN,
      "jobs/package.json": devScript("vite"),
    });
    expect(run(TURBO).workers.map((one) => findServedSecrets(one, DATA)?.fix)).toEqual([
      expect.stringContaining("site:"),
      expect.stringContaining("jobs:"),
    ]);
  });

  it("waits for the first Worker's URL", () => {
    const { workers } = workspace({ [JOBS]: "dev.port = 9000" }).run(TURBO);
    const urls: string[] = [];
    const watch = urlWatcher((url) => urls.push(url), otherServerPorts(workers));
    watch("jobs:dev: Ready on http://localhost:9000\nsite:dev: Ready on http://localhost:8787\n");
    expect(urls).toEqual(["http://localhost:8787"]);
  });
});

describe("the data folder", () => {
  it.for<[string, Files, string]>([
    ["", {}, "site"],
    ["", { [`${DATA}/app.json`]: "{}" }, "site"],
    ["", { [`${DATA}/secrets.json`]: "{}" }, "."],
    [
      TURBO,
      { "site/package.json": devScript("wrangler dev --persist-to ../.wrangler/state") },
      "site",
    ],
    ["--persist-to ROOT/jobs/.wrangler/state", {}, "jobs"],
    ["vite", { "vite.config.js": `${PLUGIN} configPath: "${SITE}"` }, "."],
  ])("of the command '%s' with %j is in %s", ([command, files, folder]) => {
    const { dir, run } = workspace(files);
    const choice = chooseDataDir(run(command.replace("ROOT", dir)), join(dir, DATA));
    expect(choice).toEqual({ dataDir: join(dir, folder, DATA), notice: null });
  });

  it("is never in a build's output", () => {
    const { dir, run } = workspace({ "dist/app/wrangler.toml": "" });
    expect(chooseDataDir(run("", ["dist/app/wrangler.toml"]), join(dir, DATA)).dataDir).toBe(
      join(dir, DATA),
    );
  });

  it("is named if a task runner had another Worker first", () => {
    const { dir, run } = workspace({ [`site/${DATA}/redis/a`]: "" });
    const choose = (...args: Parameters<typeof run>) =>
      chooseDataDir(run(...args), join(dir, DATA));
    expect(choose(TURBO, [JOBS, SITE]).notice).toMatch(/^Using .*jobs.* pass --data .*site/);
    expect(choose(TURBO, [SITE, JOBS]).notice).toBeNull();
    // A single Wrangler moves the Durable Objects too.
    expect(choose("", [JOBS, SITE]).notice).toBeNull();
  });

  it("is named if both folders have data", () => {
    const { dir, run } = workspace({ [`${DATA}/redis/a`]: "", [`site/${DATA}/redis/a`]: "" });
    expect(chooseDataDir(run(""), join(dir, DATA)).notice).toMatch(/--data .*site/);
  });
});

it.for<[string, Files, string[]]>([
  ["", {}, ["site"]],
  [TURBO, {}, ["site", "jobs"]],
  [
    TURBO,
    { "jobs/package.json": devScript("wrangler dev --persist-to ../site/.wrangler/state") },
    ["site"],
  ],
])("the command '%s' with %j keeps Durable Objects in %j", ([command, files, folders]) => {
  const { dir, run } = workspace(files);
  expect(stateDirs(run(command))).toEqual(folders.map((one) => join(dir, one, ".wrangler/state")));
});

it.for([
  ["", [JOBS], 1],
  ["", [JOBS, SITE], 0],
  [TURBO, [SITE, JOBS], 0],
  ["--env qa", [SITE, JOBS], 0],
  ["--env copied", [SITE, JOBS], 1],
] as const)("'%s' with %j warns about %i owners outside the run", ([command, configs, count]) => {
  const { run } = workspace({
    [JOBS]: `${boundTo("site")}[env.qa]\n${boundTo("site-qa")}[env.copied]\n${boundTo("site")}`,
  });
  expect(
    outsideOwnerWarnings(run(command, configs).workers.map(({ project }) => project)),
  ).toHaveLength(count);
});

it("gives an auxiliary Worker of vite preview the variables in its own build", () => {
  const { variablesPaths } = workspace({
    "vite.config.js": `${PLUGIN} configPath: "${SITE}", auxiliaryWorkers: [{ configPath: "${JOBS}" }]`,
    ".wrangler/deploy/config.json": JSON.stringify({
      configPath: "../../a/w.json",
      auxiliaryWorkers: [{ configPath: "../../b/w.json" }, { configPath: "../../c/w.json" }],
    }),
    "a/w.json": "{}",
    "b/w.json": '{"name":"other"}',
    "c/w.json": '{"name":"jobs-qa","topLevelName":"jobs"}',
  });
  expect(variablesPaths("vite preview", [])).toEqual(["a/.dev.vars", "c/.dev.vars"]);
});

it("finds the stores of workspace packages, without hiding the data of a single Redis", () => {
  const { dir, run, write } = workspace({
    "site/index.ts": 'import "@app/outer/kv"; kv.ring.get("a");',
    "jobs/index.ts": 'import "@app/installed";',
    "outer/kv.ts": 'export * from "@app/inner";',
    "inner/index.ts": 'import "@app/outer"; export { patterns } from "edge-kv-patterns";',
    "node_modules/@app/installed/index.js": 'import "edge-kv-patterns";',
  });
  for (const name of ["outer", "inner"])
    symlinkSync(join(dir, name), join(dir, "node_modules/@app", name));
  const { workers } = run("");
  expect(workers.map(({ project }) => usesPackage(project))).toEqual([true, false]);
  expect(workerStores(workers[0].project, dir)).toEqual(["redis", "redis-nodes"]);
  write("redis/main/dump.rdb", "");
  expect(workerStores(workers[0].project, dir)).toEqual(["redis"]);
});

it("reserves different ports for Wranglers that are not listening yet, and keeps the user's", async () => {
  const { run } = workspace({ [JOBS]: "dev.inspector_port = 0" });
  const reserve = (config: string, ...args: string[]) =>
    reserveWranglerPorts(run("", [config]).workers[0].project, args);
  const options = [...(await reserve(SITE)), ...(await reserve(SITE))];
  expect(new Set(options.filter(Number)).size).toBe(4);
  expect(await reserve(JOBS, "--port=9000")).toEqual([]);
});
