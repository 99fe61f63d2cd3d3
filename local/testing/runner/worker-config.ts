/** @module The Wrangler configuration of the Worker under test. */
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { parseConfig, valueAt } from "../../cli/project/config-file.ts";

/**
 * Copies a configuration into `dir` without the user's own settings, and returns the copy's path. Wrangler always reads
 * the `.dev.vars` or `.env` beside the original.
 */
export function writeTestConfig(path: string, { dir }: { readonly dir: string }): string {
  const original = asRecord(parseConfig({ path, text: readFileSync(path, "utf8") }));
  const { vars: _vars, r2_buckets: _buckets, main, assets, ...config } = original;
  const directory = resolve(dirname(path), String(valueAt(assets, "directory")));
  const copy = join(dir, "wrangler.json");
  writeFileSync(
    copy,
    JSON.stringify({
      ...config,
      main: resolve(dirname(path), String(main)),
      assets: assets && { ...asRecord(assets), directory },
    }),
  );
  return copy;
}
