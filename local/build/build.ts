/**
 * @module
 * Builds the importable part of the npm package: a small file for each entry point, and a few shared chunks with the
 * code. The transforms in `library/` ensure that a Worker bundles only the code that it uses.
 */
import { join, resolve } from "node:path";
import { build, type InlineConfig } from "tsdown";
import { ROOT } from "../command-support/install-location.ts";
import { prebuiltReference, REFERENCE_SOURCE } from "./console/api-reference.ts";
import { entryPoints } from "./entry-points.ts";
import { chunkNames } from "./library/chunks.ts";
import { luaScripts } from "./library/lua-scripts.ts";
import { fastStartupPlugin } from "./library/plugin.ts";

/** The package's folder. Defaults to this project. */
const [PACKAGE = ROOT] = process.argv.slice(2);

/** `edge-kv-patterns/testing`, the one entry point that needs Node.js. */
const HARNESS = "local/cli/harness/index.ts";
const sources = entryPoints().map(({ source }) => source);

const common = {
  config: false,
  cwd: ROOT,
  root: ROOT,
  outDir: resolve(PACKAGE, "dist"),
  entry: sources.filter((source) => source !== HARNESS),
  tsconfig: "local/build/tsconfig.json",
  platform: "neutral",
  // `using` is compiled away, because not every framework's bundler can parse it.
  target: "es2025",
  loader: { ".lua": "text", ".sql": "text" },
  // The build fails if the library imports a package that is not among its dependencies.
  deps: { neverBundle: [/^cloudflare:/], onlyBundle: [] },
  checks: { pluginTimings: false },
  report: false,
  logLevel: "warn",
} satisfies InlineConfig;

// Emit one declaration file per source file, so that "go to definition" opens a short, documented file. They are
// generated from type annotations alone, which takes seconds instead of half a minute.
await build({
  ...common,
  entry: sources,
  deps: { ...common.deps, neverBundle: [/^(?:cloudflare|node):/] },
  unbundle: true,
  dts: { generator: "oxc", dtsOnly: true },
});

// Build the harness separately, so that it does not affect the chunks that Workers import.
await build({
  ...common,
  entry: [HARNESS, "local/cli/harness/in-workerd.ts"],
  platform: "node",
  fixedExtension: false,
  clean: false,
  dts: false,
});

const sideEffectModules = new Set<string>();
const roots = {
  library: ["library", "session-store"].map((folder) =>
    join(ROOT, "functions", folder, "index.ts"),
  ),
  client: join(ROOT, "shared", "client", "index.ts"),
};

await build({
  ...common,
  clean: false,
  dts: false,
  inputOptions: {
    // Inlining a constant into another file leaves an unused import behind, which bundlers warn about.
    optimization: { inlineConst: false },
    preserveEntrySignatures: "allow-extension",
  },
  outputOptions: {
    chunkFileNames: "chunks/[name].js",
    // Minification would run after the plugin, and remove its annotations.
    minify: false,
    // Wrangler would copy the docstrings of methods into every Worker. Editors read those in the declaration files.
    comments: { jsdoc: false },
    codeSplitting: {
      includeDependenciesRecursively: false,
      groups: [{ name: chunkNames(roots, sideEffectModules) }],
    },
  },
  plugins: [
    luaScripts(common.entry),
    {
      name: "prebuilt-api-reference",
      load: (id) => (resolve(id) === join(ROOT, REFERENCE_SOURCE) ? prebuiltReference(ROOT) : null),
    },
    fastStartupPlugin(sideEffectModules),
  ],
});

// Build the client as a single file, for pages without a bundler. Bundlers use the modules above instead, so that a
// Worker that imports both the client and the library has only one `KvError` class.
await build({
  config: false,
  cwd: ROOT,
  outDir: resolve(PACKAGE, "dist"),
  clean: false,
  entry: { client: "shared/client/browser.ts" },
  platform: "browser",
  target: "es2022",
  minify: true,
  dts: false,
  report: false,
  logLevel: "warn",
});
