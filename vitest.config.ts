import { randomUUID } from "node:crypto";
import { readFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { cloudflareTest } from "@cloudflare/vitest-plugin";
import { defineConfig, type Plugin } from "vitest/config";
import { useInstalledPackage } from "./local/package/test/use-installed-package.ts";
import { withSubsetChecks } from "./local/testing/lua-subset.ts";

/** Imports a `.lua` or `.sql` file as its text, as wrangler's rules do for the Worker. Lua gets the checks for Upstash. */
const scriptAsText: Plugin = {
  name: "script-as-text",
  enforce: "pre",
  async load(id) {
    if (!/\.(?:lua|sql)$/.test(id)) return undefined;
    const text = await readFile(id, "utf8");
    return `export default ${JSON.stringify(id.endsWith(".lua") ? withSubsetChecks(text) : text)};`;
  },
};

/** The tests of an example run in its own folder, with the installed package. */
const NOT_OURS = ["**/node_modules/**", "**/.local/**", "examples/**"];
const WITH_STORES = "**/*.redis.test.ts";
const ALONE = [
  // Drizzle changes what the Postgres driver makes of dates, for everybody in its process.
  "**/drizzle.test.ts",
  // These measure what their process does while nothing happens.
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
      // Each runtime has Durable Objects of its own. On one instance they would take each other's nodes and shards.
      bindings: { ...inject("workerBindings"), INSTANCE: `test-${randomUUID().slice(0, 8)}` },
      r2Buckets: ["TEST_TABLES"],
      kvNamespaces: ["TEST_KV"],
    },
  }));

export default defineConfig({
  // Here and not in the projects: without plugins of their own they share a server, which transforms each file once.
  plugins: [scriptAsText],
  test: {
    // Most tests wait for a store or a process, so that it takes four at once to keep two cores busy.
    maxWorkers: Math.max(4, availableParallelism()),
    // Of the root: under the Worker's import conditions the stores' own libraries do not load.
    globalSetup: ["./local/testing/global-setup.ts"],
    // To start a process for each file takes longer than most of them. Files with stores share theirs with no simulation,
    // whose pauses would look like a slow store.
    projects: [
      {
        test: {
          ...TIMEOUTS,
          name: "node",
          include: ["**/*.test.ts"],
          exclude: [...NOT_OURS, ...ALONE, WITH_STORES, IN_WORKERD],
          isolate: false,
        },
      },
      {
        test: {
          ...TIMEOUTS,
          name: "stores",
          include: [WITH_STORES],
          exclude: [...NOT_OURS, ...ALONE],
          isolate: false,
        },
      },
      {
        test: { ...TIMEOUTS, name: "alone", include: ALONE, exclude: NOT_OURS },
      },
      {
        plugins: [inWorkerd()],
        test: {
          ...TIMEOUTS,
          name: "workerd",
          include: [IN_WORKERD],
          setupFiles: ["./functions/http/test/load-worker.ts"],
          exclude: [...NOT_OURS, AGAINST_PACKAGE],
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
