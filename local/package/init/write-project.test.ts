import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, it, onTestFinished } from "vitest";
import { type InitOptions, writeProject } from "./write-project.ts";

const GIT = "git+https://example.com/kv.git#v1";

/** A folder with these files. The package lies in `npx/`, as npx installs it from `source`. */
function machine(files: Readonly<Record<string, string>> = {}, source = GIT) {
  const root = mkdtempSync(join(tmpdir(), "init-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const npx = JSON.stringify({ dependencies: { "edge-kv-patterns": source } });
  for (const [path, text] of Object.entries({ "npx/package.json": npx, ...files })) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  const read = (path: string) => readFileSync(join(root, path), "utf8");
  const init = (options: Partial<InitOptions> = {}) =>
    writeProject({
      folder: join(root, "app"),
      patterns: [],
      packageDir: join(root, "npx", "node_modules", "edge-kv-patterns"),
      nodeVersion: "24.0.0",
      ...options,
    });
  return { root, init, read, manifest: () => JSON.parse(read("app/package.json")) };
}

describe("a new project", () => {
  it("has the test that docs/recipes.md shows", async ({ expect }) => {
    const { init, read } = machine();
    init();
    await expect(read("app/test/worker.test.ts")).toMatchFileSnapshot("worker.test.snap");
  });

  it("depends on the git address that the package came from, and on little else", ({ expect }) => {
    const { init, manifest } = machine();
    expect(init().isComplete).toBe(true);
    const { dependencies, devDependencies } = manifest();
    expect(dependencies).toEqual({ "edge-kv-patterns": GIT, hono: expect.any(String) });
    expect(Object.keys(devDependencies)).toEqual(["@types/node", "vitest", "wrangler"]);
  });

  it("gets a copy of the tarball that the package came from", ({ expect }) => {
    const { init, manifest, read } = machine({ "got/kv.tgz": "packed" }, "file:../got/kv.tgz");
    init();
    expect(manifest().dependencies["edge-kv-patterns"]).toBe("file:kv.tgz");
    expect(read("app/kv.tgz")).toBe("packed");
  });

  it("is not written if the source of the package is unknown or gone", ({ expect }) => {
    const unknown = machine({ "npx/package.json": "{}" });
    expect(unknown.init).toThrow("cannot tell where this package was installed from");
    expect(readdirSync(unknown.root)).toEqual(["npx"]);
    expect(machine({}, "file:kv.tgz").init).toThrow(/kv\.tgz, which no longer exists/);
  });

  it("has a name that Cloudflare takes", ({ expect }) => {
    const { init, root, read } = machine();
    const { said } = init({ folder: join(root, 'My "App"') });
    expect(read('My "App"/wrangler.toml')).toContain('name = "my-app"\n');
    expect(said).toContain(`cd '${root}/My "App"'\n`);
  });

  it.for([
    ["bloom-sstable", "vitest run"],
    ["leaderboard", "edge-kv-patterns exec --single-database -- vitest run"],
  ] as const)("with %s runs its test as: %s", ([pattern, test], { expect }) => {
    const { init, manifest } = machine();
    init({ patterns: [pattern] });
    expect(manifest().scripts).toMatchObject({ dev: "edge-kv-patterns dev", test });
  });

  it.for([
    ["20.20.2", true],
    ["22.9.0", true],
    ["22.19.0", false],
  ] as const)("on Node %s needs another Node: %s", ([nodeVersion, isOld], { expect }) => {
    const { init, manifest } = machine();
    expect(init({ nodeVersion }).said).toContain("\n  npm install\n  npm run dev\n");
    expect("node" in manifest().devDependencies).toBe(isOld);
    const existing = machine({ "app/package.json": "{}" }).init({ nodeVersion });
    expect(/--save-dev .* node@24/.test(existing.said)).toBe(isOld);
  });
});

describe("a project that is there", () => {
  const OWN = {
    "app/package.json": '{"devDependencies":{"wrangler":"4"},"scripts":{"dev":"vite"}}',
    "app/wrangler.jsonc": '{\n// "migrations": []\n"main": "./worker/main.ts"}',
    "app/worker/main.ts": "export default {};",
    "app/src/distributed-lock.ts": "// mine",
    "app/.gitignore": "node_modules/\n",
  };

  it("keeps every file, and is told each line that it lacks", ({ expect }) => {
    const { init, read, root } = machine(OWN);
    const { said, isComplete } = init();
    for (const [path, text] of Object.entries(OWN)) expect(read(path)).toBe(text);
    expect(readdirSync(join(root, "app"))).not.toContain("wrangler.toml");
    expect(readdirSync(join(root, "app/src"))).not.toContain("index.ts");
    expect(isComplete).toBe(false);
    for (const line of [
      '"LockServer": { "type": "durable-object", "storage": "sqlite" }',
      'export { LockServer } from "../src/distributed-lock";',
      'import tooling from "../src/tooling";',
      "src/distributed-lock.ts already exists with your own content.",
      "Add to .gitignore:\n  .wrangler\n  .dev.vars\n",
      `npm install 'edge-kv-patterns@${GIT}' hono@4\n  npx edge-kv-patterns dev --port 8800\n`,
    ])
      expect(said).toContain(line);
  });

  it("is told a migration if it has migrations, and a date if its own is too old", ({ expect }) => {
    const config = 'compatibility_date = "2025-01-01"\n[[migrations]]\ntag = "v1"\n';
    const { said } = machine({ "app/wrangler.toml": config }).init();
    expect(said).toContain('new_sqlite_classes = ["LimitCounter", "LockServer"]');
    expect(said).not.toContain("[exports.");
    expect(said).toContain("raise compatibility_date to 2025-11-17");
  });

  it("is told the settings for a deployment, which a new project has", ({ expect }) => {
    const settings = ["global_fetch_strictly_public", "code_update_strategy", "RATE_LIMIT_STORE"];
    const { init, read, root } = machine();
    init();
    const config = read("app/wrangler.toml");
    expect(settings.filter((name) => config.includes(name))).toEqual(settings);
    expect(settings.filter((name) => init().said.includes(name))).toEqual([]);
    const without = config.replace(new RegExp(`^.*(${settings.join("|")}|mode =).*$`, "gm"), "");
    writeFileSync(join(root, "app/wrangler.toml"), without);
    const { said, isComplete } = init();
    expect(settings.filter((name) => said.includes(name))).toEqual(settings);
    expect(isComplete).toBe(true);
    expect(machine(OWN).init().said).toContain('"code_update_strategy": { "mode": "immediate" }');
  });

  it("needs nothing by hand if it only has the package", ({ expect }) => {
    const own = { "app/package.json": '{"dependencies":{"edge-kv-patterns":"file:../kv.tgz"}}' };
    const { said, isComplete } = machine(own).init();
    expect(isComplete).toBe(true);
    expect(said).toContain(
      "npm install hono@4\n  npm install --save-dev wrangler@4 @types/node vitest\n",
    );
  });

  it("is told only what is new, when the command has written it before", ({ expect }) => {
    const { init, root } = machine();
    init();
    writeFileSync(join(root, "app/src/distributed-lock.ts"), "// changed");
    expect(init().isComplete).toBe(true);
    const { said } = init({ patterns: ["coordinator-ring"] });
    expect(said).toContain("Add to the end of wrangler.toml:\n  [exports.RingCoordinator]\n");
    expect(said).toContain('app.route("/", coordinatorRing);');
    expect(said).toContain("In src/tooling.ts, add coordinatorRing to the mount's patterns");
    expect(said).toContain("change the test script in package.json to:\n  edge-kv-patterns exec");
    expect(said).not.toContain("LockServer");
  });

  it("gets a mount with the patterns that it already has", ({ expect }) => {
    const { init, read } = machine({ "app/src/index.ts": 'import wins from "./leaderboard";' });
    expect(init().said).toContain('import tooling from "./tooling";');
    expect(read("app/src/tooling.ts")).toContain("[rateLimiting, distributedLock, leaderboard]");
  });
});
