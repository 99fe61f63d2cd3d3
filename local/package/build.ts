/**
 * @module
 * Builds the part of the npm package that others import. Each file of the source that an entry needs becomes one file in
 * `dist/`, so that whoever imports one pattern gets nothing of the others. Types are made from annotations alone, which takes
 * seconds instead of half a minute.
 */
import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { build } from "tsdown";
import { stripLua } from "../../shared/redis/strip-lua.ts";
import { ROOT } from "../command/install-location.ts";
import { prebuiltReference, REFERENCE_SOURCE } from "../console/api-reference.ts";

/** The folder of the package; default: this project. */
const [PACKAGE = ROOT] = process.argv.slice(2);

/** The sources of the entries in package.json: `./dist/functions/leaderboard/index.js` is made from the `.ts` file there. */
async function entries(): Promise<string[]> {
  const { exports } = JSON.parse(await readFile(join(ROOT, "package.json"), "utf8"));
  const files = Object.values<{ readonly default?: string; readonly browser?: string }>(
    exports,
  ).flatMap((entry) => [entry.default ?? [], entry.browser ?? []].flat());
  return files.map((file) => file.replace("./dist/", "").replace(/\.js$/, ".ts"));
}

await build({
  config: false,
  cwd: ROOT,
  root: ROOT,
  outDir: resolve(PACKAGE, "dist"),
  entry: await entries(),
  tsconfig: "local/package/tsconfig.json",
  platform: "neutral",
  target: "es2023",
  unbundle: true,
  // A constant that is written into another file leaves an import behind that does nothing, and bundlers warn of it.
  inputOptions: { optimization: { inlineConst: false } },
  loader: { ".lua": "text", ".sql": "text" },
  deps: { neverBundle: [/^cloudflare:/] },
  plugins: [
    {
      name: "strip-lua",
      load: async (id) => (id.endsWith(".lua") ? stripLua(await readFile(id, "utf8")) : null),
    },
    {
      name: "prebuilt-api-reference",
      load: (id) => (resolve(id) === join(ROOT, REFERENCE_SOURCE) ? prebuiltReference(ROOT) : null),
    },
  ],
  dts: { generator: "oxc" },
  checks: { pluginTimings: false },
  report: false,
  logLevel: "warn",
});

// The client in one file, for pages without a bundler. Bundlers get the modules above instead: a Worker that imports both
// the client and the objects must have one `KvError`.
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
