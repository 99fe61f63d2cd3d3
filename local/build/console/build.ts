/**
 * @module
 * Builds the console and the API reference for `wrangler dev` and `wrangler deploy`, which run this before they read the
 * Worker (`[build]` in `wrangler.toml`). Under a bare `wrangler dev`, it also starts the databases.
 */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { findStartingWrangler } from "../../cli/dev/bare-wrangler/wrangler-process.ts";
import { DATA_DIR, ROOT } from "../../command-support/install-location.ts";
import { readStack } from "../../stack/stack-file.ts";
import {
  addFaults,
  buildConsole,
  FAULTS_VARIABLE,
  WORKER_ONLY_VARIABLE,
} from "../../stack/supervisor/console-files.ts";
import { writePrebuiltReference } from "./api-reference.ts";

const isDev = process.env["WRANGLER_COMMAND"] === "dev";
await Promise.all([isDev && startDatabases(), writePrebuiltReference(ROOT)]);
const dir = join(ROOT, ".local", "console");
if (process.env[WORKER_ONLY_VARIABLE] === undefined) await build();
// wrangler requires the folder to exist.
else await mkdir(dir, { recursive: true });

async function startDatabases(): Promise<void> {
  const wrangler = findStartingWrangler();
  if (wrangler === null) return;
  // Imported lazily, because its parsers would slow down every rebuild.
  const { provideDatabases } = await import("../../cli/dev/bare-wrangler/provide-databases.ts");
  await provideDatabases(wrangler);
}

async function build(): Promise<void> {
  // Fault injection is enabled only under `wrangler dev`, and targets the local stack whose databases the Worker uses.
  const faultsUrl = isDev
    ? (process.env[FAULTS_VARIABLE] ?? readStack(DATA_DIR)?.faults.url)
    : undefined;
  await buildConsole(ROOT, { dir, isLocal: faultsUrl !== undefined });
  if (faultsUrl !== undefined) await addFaults(dir, faultsUrl);
}
