/** The TypeScript examples of every page, with the installed package. `PAGES="a.md b.md"` tests only those. */
import { readFileSync } from "node:fs";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { formatWithOptions } from "node:util";
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, inject, it } from "vitest";
import { ROOT } from "../../command-support/install-location.ts";
import {
  buildModules,
  getExpectedOutput,
  parseExamples,
} from "../../testing/pages/page-examples.ts";
import { moduleWorker, startMiniflare } from "../../testing/processes/miniflare.ts";
import { repositoryPaths } from "../../testing/rules/repository-files.ts";
import { type InstalledPackage, installPackage } from "./installed-package.ts";

const OBJECTS = [
  "LimitCounter",
  "LockServer",
  "QuorumKeeper",
  "RingCoordinator",
  "ShardDirectory",
  "SstableStore",
];

const read = (path: string) => readFileSync(resolve(ROOT, path), "utf8");
const allPages = () => repositoryPaths().filter((path) => path.endsWith(".md"));
const PAGES = (process.env["PAGES"]?.trim().split(/\s+/) ?? allPages())
  .map((path) => {
    const name = path.replace(/\W+/g, "-").replace(/^-/, "").toLowerCase();
    const examples = parseExamples(read(path));
    // `Register` applies to a whole program, so a page that declares it is compiled in a folder of its own.
    const dir = examples.some(({ code }) => code.includes("interface Register")) ? name : ".";
    return { path, name, dir, examples };
  })
  .filter(({ examples }) => examples.length > 0);

let installed: InstalledPackage;
let worker: Miniflare;

beforeAll(async () => {
  installed = await installPackage(join(import.meta.dirname, "manual"));
  const { folder } = installed;
  for (const name of ["better-auth", "croner", "standardwebhooks", "unstorage"]) {
    await symlink(join(ROOT, "node_modules", name), join(folder, "node_modules", name));
  }
  for (const { name, dir, examples } of PAGES) {
    if (dir !== ".") {
      await mkdir(join(folder, dir));
      await writeFile(join(folder, dir, "worker.ts"), 'export * from "../worker.ts";');
    }
    for (const [file, code] of buildModules(name, examples))
      await writeFile(join(folder, dir, file), code);
  }
  const index = `import { consumers } from "edge-kv-patterns/consumers";
    import { runner } from "./worker.ts";
    ${PAGES.map(({ name, dir }, at) => `import { run as page${at} } from "./${dir}/${name}.ts";`).join("\n")}
    export { ${OBJECTS} } from "edge-kv-patterns/durable-objects";
    export const StreamMonitor = consumers({});
    export default runner({ ${PAGES.map(({ name }, at) => `"${name}": page${at}`)} });`;
  await writeFile(join(folder, "index.js"), index);
  const { code } = await installed.bundle("index.js");
  const app = {
    ...moduleWorker(code),
    bindings: { ...inject("workerBindings"), INSTANCE: `manual-${crypto.randomUUID()}` },
    kvNamespaces: ["SETTINGS"],
    additionalUnboundDurableObjects: [...OBJECTS, "StreamMonitor"].map((className) => ({
      className,
      useSQLite: true,
    })),
  };
  worker = startMiniflare([app]);
});

afterAll(async () => {
  await worker?.dispose();
  await installed?.remove();
});

const get = async (path: string) =>
  await (await worker.dispatchFetch(`http://manual/${path}`)).json();

async function printed(): Promise<string[]> {
  const calls = (await get("")) as unknown[][];
  const oneLine = { breakLength: Number.POSITIVE_INFINITY, compact: true };
  return calls.map((values) => formatWithOptions(oneLine, ...values));
}

/**
 * Returns the expected lines, starting at the first one that was not printed in order. Examples may print other lines
 * too.
 */
function missing(expected: readonly string[], lines: readonly string[]) {
  const found = lines.reduce((count, line) => count + Number(line === expected[count]), 0);
  return found === expected.length ? null : { expected: expected.slice(found), printed: lines };
}

describe("the examples in the pages", () => {
  it("compile", async ({ expect }) => {
    for (const dir of new Set(PAGES.map(({ dir }) => dir))) {
      const files = [`${dir}/*.ts`, "globals.d.ts"];
      expect(await installed.typeFaults("bundler", { skipLibCheck: true }, files)).toBe("");
    }
  });

  it.for(PAGES)("behave as $path documents", async ({ name, examples }, { expect }) => {
    for (const { code, source } of examples)
      if (source !== null) expect(read(source)).toContain(code);
    expect(await get(name)).toEqual([]);
    await expect.poll(async () => missing(getExpectedOutput(examples), await printed())).toBeNull();
  });
});
