/**
 * Runs the first example of each guide under Wrangler, with the guide's own `wrangler.jsonc` and only the secrets that the
 * page names. `PAGES="a.md b.md"` tests only those.
 */
import { globSync, readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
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

it.for(GUIDES)("the first example of %s runs from that page alone", async (path) => {
  const page = readFileSync(join(ROOT, path), "utf8");
  const [, configText = "{}"] = /^```jsonc\n(.*?)^```$/ms.exec(page) ?? [];
  const { main, exports = {} } = parse(configText);
  const [example] = parseExamples(page);
  expect.assert(example && main, "A guide starts with a wrangler.jsonc and a Worker");
  expect(example.given).toEqual([]);
  expect(example.visits).not.toEqual([]);

  const root = join(installed.folder, basename(path, ".md"));
  const entry = join(root, main);
  await mkdir(dirname(entry), { recursive: true });
  await writeFile(join(root, "wrangler.jsonc"), configText);
  await writeFile(join(dirname(entry), "example.ts"), example.code);
  await writeFile(
    entry,
    `import { runner } from ${JSON.stringify(join(installed.folder, "worker.ts"))};
    import * as example from "./example.ts";
    export * from "./example.ts";
    export default runner({
      visit: (scope) => scope.visit(example.default, ${JSON.stringify(example.visits)}),
      exports: async () => console.log(...Object.keys(example)),
    });`,
  );
  const named = SECRETS.filter((name) => page.includes(name));
  const secrets = {
    ...Object.fromEntries(named.map((name) => [name, `${inject("workerBindings")[name]}`])),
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
