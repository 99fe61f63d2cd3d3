/** @module Bundles a test's own Worker from the checkout's source, for Miniflare. */
import { build } from "esbuild";
import { replaceOrThrow } from "../../../shared/testing/program-edits.ts";

/** Returns one ES module. The imports of `source` are resolved from `dir`. */
export async function bundleSource(source: string, { dir }: { dir: string }): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents: source, resolveDir: dir },
    bundle: true,
    write: false,
    format: "esm",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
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
