/**
 * Runs the first example of each guide under Wrangler, with the configuration that the guide's `init` command gives an
 * empty Worker. `PAGES="a.md b.md"` tests only those.
 */
import { execFile } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { parse } from "jsonc-parser";
import { afterAll, beforeAll, expect, inject, it, onTestFinished } from "vitest";
import { createTestHarness } from "wrangler";
import { ROOT } from "../../command-support/install-location.ts";
import { getExpectedOutput, parseExamples } from "../../testing/pages/page-examples.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";

const SECRETS = [
  "UPSTASH_REDIS_REST_URL",
  "UPSTASH_REDIS_REST_TOKEN",
  "DATABASE_URL",
  "SESSION_SECRETS",
] as const;
/** A guide that adds only these patterns must run without any secret. */
const WITHOUT_DATABASE = ["bloom-sstable", "distributed-lock", "rate-limiting"];
/** Its Workers run together in a test of their own. */
const SEVERAL_WORKERS = "docs/guides/several-workers.md";
const GUIDES = globSync("docs/guides/*.md", { cwd: ROOT }).filter(
  (path) => path !== SEVERAL_WORKERS && (process.env["PAGES"]?.includes(path) ?? true),
);

let installed: InstalledPackage;

beforeAll(async () => {
  installed = await installPackage(join(import.meta.dirname, "manual"));
});
afterAll(() => installed?.remove());

/** Creates an empty Worker, adds patterns to it with `init`, and returns its configuration. */
async function initWorker(root: string, patterns: readonly string[]) {
  const config = { name: "my-app", main: "src/index.ts", compatibility_date: "2026-12-01" };
  await mkdir(join(root, "src"), { recursive: true });
  await writeFile(join(root, "package.json"), '{ "name": "my-app", "type": "module" }');
  await writeFile(join(root, "wrangler.jsonc"), JSON.stringify(config, null, 2));
  await writeFile(
    join(root, config.main),
    'import { Hono } from "hono";\n\nconst app = new Hono();\n\nexport default app;\n',
  );
  const args = [join(ROOT, "local/cli/init/main.ts"), root, "--apply", "--with", patterns.join()];
  await promisify(execFile)(process.execPath, args, { cwd: installed.folder });
  return parse(readFileSync(join(root, "wrangler.jsonc"), "utf8"));
}

it.for(GUIDES)("the first example of %s runs after that page's `init`", async (path) => {
  const page = readFileSync(join(ROOT, path), "utf8");
  const [setup = ""] = page.split(/^```ts$/m);
  const patterns = /init --apply --with ([\w,-]+)/.exec(setup)?.[1]?.split(",");
  const [, settings = "{}"] = /^```jsonc\n(.*?)^```$/ms.exec(setup) ?? [];
  const [example] = parseExamples(page);
  expect.assert(example && patterns, "A guide starts with `init --apply --with` and a Worker");
  expect(example.given).toEqual([]);
  expect(example.visits).not.toEqual([]);

  const root = join(installed.folder, basename(path, ".md"));
  const config = await initWorker(root, patterns);
  // The example replaces the entry, so only the classes that it exports stay declared.
  const exported = example.code.match(/^export (?:\{[^}]*\}|const \w+)/gm)?.join() ?? "";
  const exports = Object.fromEntries(
    Object.entries(config.exports ?? {}).filter(([name]) => exported.includes(name)),
  );
  const vars = { ...config.vars, ...parse(settings).vars };
  await writeFile(join(root, "wrangler.jsonc"), JSON.stringify({ ...config, exports, vars }));
  await writeFile(join(root, "src/example.ts"), example.code);
  await writeFile(
    join(root, config.main),
    `import { runner } from ${JSON.stringify(join(installed.folder, "worker.ts"))};
    import * as example from "./example.ts";
    export * from "./example.ts";
    export default runner({
      visit: (scope) => scope.visit(example.default, ${JSON.stringify(example.visits)}),
      exports: async () => console.log(...Object.keys(example)),
    });`,
  );
  const needed = patterns.every((id) => WITHOUT_DATABASE.includes(id)) ? [] : SECRETS;
  const secrets = {
    ...Object.fromEntries(needed.map((name) => [name, `${inject("workerBindings")[name]}`])),
    INSTANCE: `guide-${crypto.randomUUID()}`,
  };
  const server = createTestHarness();
  onTestFinished(() => server.close());
  await server.update({ root, workers: [{ configPath: "wrangler.jsonc", secrets }] });
  await server.listen();
  const get = async (name: string) =>
    (await (await server.fetch(`/${name}`)).json()) as unknown[][];

  await get("exports");
  expect((await get("")).flat().sort()).toEqual([...Object.keys(exports), "default"].sort());
  expect(await get("visit")).toEqual([]);
  await expect
    .poll(async () => (await get("")).map((values) => values.join(" ")))
    .toEqual(expect.arrayContaining(getExpectedOutput([example])));
});

it("the README's Worker bundles only what it uses, which keeps its cold start short", async () => {
  const [example] = parseExamples(readFileSync(join(ROOT, "README.md"), "utf8"));
  await writeFile(join(installed.folder, "readme.ts"), example?.code ?? "");
  const { code, packages } = await installed.bundle("readme.ts");
  expect(packages).toContain("edge-kv-patterns");
  expect(packages).not.toContain("@neondatabase/serverless");
  expect(gzipSync(code).length / 1024).toBeLessThanOrEqual(240);
});
