/** @module Bundles a test's own Worker from the checkout's source, for Miniflare. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { replaceOrThrow } from "../../../shared/testing/program-edits.ts";
import { ROOT } from "../../command-support/install-location.ts";

const ENTRY_POINTS: Readonly<Record<string, string | { default: string }>> = JSON.parse(
  readFileSync(join(ROOT, "package.json"), "utf8"),
).exports;

/** Resolves the package's entry points to the checkout's source, so that the manual's examples run as they stand. */
const ownPackage: Plugin = {
  name: "own-package",
  setup({ onResolve }) {
    onResolve({ filter: /^edge-kv-patterns(\/|$)/ }, ({ path }) => {
      const entry = ENTRY_POINTS[path.replace("edge-kv-patterns", ".")];
      if (typeof entry !== "object") return undefined;
      return { path: join(ROOT, entry.default.replace("dist/", "").replace(/js$/, "ts")) };
    });
  },
};

/** Returns one ES module. The imports of `source` are resolved from `dir`. */
export async function bundleSource(source: string, { dir }: { dir: string }): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents: source, resolveDir: dir },
    bundle: true,
    write: false,
    format: "esm",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
    plugins: [ownPackage],
    loader: { ".lua": "text", ".sql": "text" },
  });
  return outputFiles[0]?.text ?? "";
}

/** Gives the first attempt of each library call and store call in a bundle ten seconds, so that a stall adds no retry to a count. */
export function withLongFirstAttempt(bundle: string): string {
  const forCalls = replaceOrThrow(bundle, /(?<=\bFIRST_ATTEMPT_TIMEOUT_MS = )\w+/, "10000");
  return replaceOrThrow(
    forCalls,
    /(?<=\bWRITE_ATTEMPTS_MAX = \d+;\s+(?:var )?FIRST_TIMEOUT_MS\d* = )\w+/,
    "10000",
  );
}
