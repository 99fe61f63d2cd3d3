/** The bulk insert of `docs/guides/queues.md` and its test, with the installed package. */
import { execFile } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { expect, inject, it, onTestFinished } from "vitest";
import { RUN_STORES_VARIABLE } from "../../cli/project/store-variables.ts";
import { MODULES_DIR } from "../../command-support/install-location.ts";
import { QUIET_WRANGLER_ENV } from "../../command-support/shell-environment.ts";
import { parseAppFiles } from "../../testing/pages/page-examples.ts";
import { readRepositoryFile } from "../../testing/rules/repository-files.ts";
import { installPackage } from "./installed-package.ts";

const ENTRY = `import { lineStreams } from "edge-kv-patterns/line-streams";
import { tooling } from "edge-kv-patterns/tooling";
import { Hono } from "hono";
export { StreamMonitor } from "./consumers";
export default new Hono().route("/_kv", tooling({ patterns: [lineStreams] }));`;

const CONFIG = {
  name: "my-app",
  main: "src/index.ts",
  compatibility_date: "2026-12-01",
  exports: { StreamMonitor: { type: "durable-object", storage: "sqlite" } },
};

it("the guide's handler compiles, and passes the guide's test", { timeout: 400_000 }, async () => {
  const { folder, typeFaults, remove } = await installPackage(join(import.meta.dirname, "manual"));
  onTestFinished(remove);
  const guide = readRepositoryFile("docs/guides/queues.md");
  const files = {
    ...parseAppFiles(guide, "bulk-insert"),
    "src/index.ts": ENTRY,
    "wrangler.jsonc": JSON.stringify(CONFIG),
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  for (const name of ["wrangler", "vitest"])
    symlinkSync(join(MODULES_DIR, name), join(folder, "node_modules", name));
  expect(await typeFaults("bundler", { skipLibCheck: true }, ["src/*.ts", "globals.d.ts"])).toBe(
    "",
  );

  const stores = inject("workerBindings");
  const env = {
    PATH: process.env["PATH"],
    ...QUIET_WRANGLER_ENV,
    NO_COLOR: "1",
    DATABASE_URL: `${stores["DATABASE_URL"]}`,
    [RUN_STORES_VARIABLE]: JSON.stringify(stores),
  };
  const vitest = [join(MODULES_DIR, "vitest/vitest.mjs"), "run"];
  const { stdout } = await promisify(execFile)(process.execPath, vitest, { cwd: folder, env });
  expect(stdout).toMatch(/Tests +1 passed/);
});
