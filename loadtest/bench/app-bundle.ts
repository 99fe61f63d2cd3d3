/** @module Bundles a benchmark's own Worker for `hostWorker`. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { build } from "esbuild";
import { ROOT } from "../../local/command-support/install-location.ts";

interface App {
  /** Relative to the checkout. */
  readonly entry: string;
  /** The Durable Object classes, by binding. */
  readonly objects: Readonly<Record<string, string>>;
}

export async function writeAppBundle(dir: string, { entry, objects }: App): Promise<void> {
  await build({
    entryPoints: [join(ROOT, entry)],
    outfile: join(dir, "index.js"),
    bundle: true,
    format: "esm",
    conditions: ["workerd", "worker", "browser"],
    loader: { ".lua": "text", ".sql": "text" },
    external: ["cloudflare:*", "node:*"],
  });
  const config = await readFile(join(ROOT, "wrangler.toml"), "utf8");
  const options = {
    compatibilityDate: /^compatibility_date = "(.*)"/m.exec(config)?.[1],
    durableObjects: Object.fromEntries(
      Object.entries(objects).map(([binding, className]) => [
        binding,
        { className, useSQLite: true },
      ]),
    ),
  };
  await writeFile(join(dir, "options.json"), JSON.stringify(options));
}
