import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { cloudflareTest } from "@cloudflare/vitest-plugin";
import { defineConfig, type Plugin } from "vitest/config";
import { useInstalledPackage } from "./local/package/test/use-installed-package.ts";
import { withSubsetChecks } from "./local/testing/lua-subset.ts";

/**
 * Imports a `.lua` or `.sql` file as text, as Wrangler's rules do for the Worker. Lua scripts also get the Upstash
 * compatibility checks.
 */
const scriptAsText: Plugin = {
  name: "script-as-text",
  enforce: "pre",
  async load(id) {
    if (!/\.(?:lua|sql)$/.test(id)) return undefined;
    const text = await readFile(id, "utf8");
    return `export default ${JSON.stringify(id.endsWith(".lua") ? withSubsetChecks(text) : text)};`;
  },
};

/** The tests of an example run in its own folder, against the installed package. */
const EXCLUDED = ["**/node_modules/**", "**/.local/**", "examples/**"];
const WITH_STORES = "**/*.redis.test.ts";
const ALONE = [
  // Drizzle changes how the Postgres driver parses dates for the whole process.
  "**/drizzle.test.ts",
  // These tests measure what their process does while idle.
  "functions/line-streams/test/cost.redis.test.ts",
  "functions/cache-aside/test/idle.redis.test.ts",
];
const IN_WORKERD = "**/*.worker.test.ts";
const AGAINST_PACKAGE = "functions/direct/test/package.worker.test.ts";

const TIMEOUTS = { testTimeout: 60_000, hookTimeout: 120_000 };

const inWorkerd = () =>
  cloudflareTest(({ inject }) => ({
    wrangler: { configPath: "./wrangler.toml" },
    miniflare: {
      // Each runtime has its own Durable Objects, which would compete for the same nodes and shards if they shared an
      // instance.
      bindings: { ...inject("workerBindings"), INSTANCE: `test-${randomUUID().slice(0, 8)}` },
      r2Buckets: ["TEST_TABLES"],
      kvNamespaces: ["TEST_KV"],
    },
  }));

export default defineConfig({
  // Declared at the root, because projects without their own plugins share one server, which transforms each file only
  // once.
  plugins: [scriptAsText],
  test: {
    // Most tests wait for a store or a process, so it takes four workers to keep two cores busy.
    maxWorkers: Math.max(4, availableParallelism()),
    // Declared at the root, because the stores' client libraries do not load under the Worker's import conditions.
    globalSetup: ["./local/testing/global-setup.ts"],
    // Files share processes, because starting one takes longer than most files do. Store tests are kept apart from
    // simulations, which block the event loop and would make a store look slow.
    projects: [
      {
        test: {
          ...TIMEOUTS,
          name: "node",
          include: ["**/*.test.ts"],
          exclude: [...EXCLUDED, ...ALONE, WITH_STORES, IN_WORKERD],
          isolate: false,
        },
      },
      {
        test: {
          ...TIMEOUTS,
          name: "stores",
          include: [WITH_STORES],
          exclude: [...EXCLUDED, ...ALONE],
          isolate: false,
        },
      },
      {
        test: { ...TIMEOUTS, name: "alone", include: ALONE, exclude: EXCLUDED },
      },
      {
        plugins: [inWorkerd()],
        test: {
          ...TIMEOUTS,
          name: "workerd",
          include: [IN_WORKERD],
          setupFiles: ["./functions/http/test/load-worker.ts"],
          exclude: [...EXCLUDED, AGAINST_PACKAGE],
          isolate: false,
        },
      },
      {
        plugins: [useInstalledPackage(), inWorkerd()],
        test: { ...TIMEOUTS, name: "package", include: [AGAINST_PACKAGE] },
      },
    ],
  },
});
