/**
 * @module
 * Computes the SHA-1 of the longer Lua scripts at build time. Hashing them in JavaScript takes about a tenth of an isolate's
 * first request.
 *
 * Scripts are assembled from fragments when their modules load, so this loads the modules and records each definition. The
 * table is keyed by a script's length, which costs nothing to look up. That is safe because it leaves out every length that two
 * scripts share, and because no script is defined later (`defineScript`).
 */
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { stripLua } from "../../../shared/redis/strip-lua.ts";
import { ROOT } from "../../command/install-location.ts";

/** The module that the table replaces. */
export const KNOWN_HASHES: string = join(ROOT, "shared", "redis", "known-hashes.ts");

/** Every Worker carries the whole table, and shorter scripts are quick to hash. */
const LENGTH_MIN = 700;

/** The source of `known-hashes.ts` for a package with these entry points. */
export async function knownHashesModule(entries: readonly string[]): Promise<string> {
  const scripts = [...(await scriptsOf(entries))].filter(({ length }) => length >= LENGTH_MIN);
  const rows = scripts
    .filter((one) => !scripts.some((other) => other !== one && other.length === one.length))
    .map((source) => [source.length, createHash("sha1").update(source).digest("hex")]);
  return `const HASHES = ${JSON.stringify(Object.fromEntries(rows))};
export const knownHash = (source) => HASHES[source.length];`;
}

async function scriptsOf(entries: readonly string[]): Promise<ReadonlySet<string>> {
  const modules = entries.map((entry, index) => `export * as entry${index} from "./${entry}";`);
  const contents = `${modules.join("")} export { sources } from ${JSON.stringify(KNOWN_HASHES)};`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: ROOT },
    bundle: true,
    write: false,
    format: "esm",
    loader: { ".sql": "text" },
    logLevel: "error",
    plugins: [recorder],
  });
  const code = outputFiles.map(({ text }) => text).join("");
  return (await import(`data:text/javascript;base64,${Buffer.from(code).toString("base64")}`))
    .sources;
}

const recorder: Plugin = {
  name: "record-scripts",
  setup(bundler) {
    bundler.onLoad({ filter: /\.lua$/ }, async ({ path }) => ({
      contents: stripLua(await readFile(path, "utf8")),
      loader: "text",
    }));
    bundler.onLoad({ filter: /[\\/]known-hashes\.ts$/ }, () => ({
      contents:
        "export const sources = new Set(); export const knownHash = (source) => void sources.add(source);",
    }));
    bundler.onResolve({ filter: /^cloudflare:/ }, ({ path }) => ({ path, namespace: "runtime" }));
    bundler.onLoad({ filter: /./, namespace: "runtime" }, () => ({
      contents:
        "export class DurableObject {} export class WorkerEntrypoint {} export class RpcTarget {}",
    }));
  },
};
