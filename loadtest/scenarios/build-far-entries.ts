/** @module A step of the package build: bundles the entries of the far Workers into the folder given as the argument. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { bundleFarEntry, FAR_ENTRIES, shippedEntryPath } from "./far-worker.ts";

const [outDir = "."] = process.argv.slice(2);
for (const [entry, code] of Object.entries(FAR_ENTRIES)) {
  const file = join(outDir, shippedEntryPath(entry));
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, await bundleFarEntry(code));
}
