/**
 * @module
 * Builds the console and the API reference for `wrangler dev` and `wrangler deploy`, which run this before they read the
 * Worker (`[build]` in `wrangler.toml`). Under a bare `wrangler dev`, it also starts the databases.
 */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { hasDanglingLink, linkObjectsFolder } from "../../cli/dev/bare-wrangler/objects-folder.ts";
import {
  findWrangler,
  isDryRun,
  isStartingBareDev,
} from "../../cli/dev/bare-wrangler/wrangler-process.ts";
import { DATA_DIR, ROOT } from "../../command-support/install-location.ts";
import { readStack } from "../../stack/stack-file.ts";
import {
  addFaults,
  buildConsole,
  WORKER_ONLY_VARIABLE,
} from "../../stack/supervisor/console-files.ts";
import { writePrebuiltReference } from "./api-reference.ts";
import { isServed, recordServer } from "./served-folder.ts";

const command = process.env["WRANGLER_COMMAND"];
const isDev = command === "dev";
const wrangler = findWrangler();
const dir = join(ROOT, ".local", "console");

const notice = isDev && hasDanglingLink(ROOT) ? linkObjectsFolder(ROOT) : null;
if (notice !== null) process.stdout.write(`${notice}\n`);
await Promise.all([isDev && startDatabases(), writePrebuiltReference(ROOT)]);
// Wrangler requires the folder to exist.
await mkdir(dir, { recursive: true });
if (isDev && wrangler !== null) recordServer(dir, wrangler.pid);
if (needsConsole()) await build();

/** A command that uploads nothing leaves the pages of a running `wrangler dev` alone. */
function needsConsole(): boolean {
  if (command === "types" || WORKER_ONLY_VARIABLE in process.env) return false;
  return !(isDryRun(wrangler?.args ?? []) && isServed(dir));
}

async function startDatabases(): Promise<void> {
  if (wrangler === null || !isStartingBareDev(wrangler)) return;
  // Imported lazily, because its parsers would slow down every rebuild.
  const { provideDatabases } = await import("../../cli/dev/bare-wrangler/provide-databases.ts");
  await provideDatabases(wrangler);
}

async function build(): Promise<void> {
  // Fault injection is enabled only under `wrangler dev`, and targets the local stack whose databases the Worker uses.
  const faultsUrl = isDev ? readStack(DATA_DIR)?.faults.url : undefined;
  await buildConsole(ROOT, { dir, isLocal: faultsUrl !== undefined });
  if (faultsUrl !== undefined) await addFaults(dir, faultsUrl);
  // Wrangler lists the assets only after its own builds.
  if (!isDev && isServed(dir))
    process.stdout.write(
      "This build replaces the console of the running wrangler dev. Restart that once this command has finished.\n",
    );
}
