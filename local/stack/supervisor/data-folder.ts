/**
 * @module
 * Inspects a data folder before a stack uses it: checks that the stack would not overwrite the user's files, and decides
 * which tenant the folder, and therefore its API key, belongs to.
 */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { MAIN_TENANT } from "../../../shared/config/scopes-and-tenants.ts";

/** The files that a stack replaces or deletes, each with a pattern that matches what any version has written to it. */
const SIGNATURES: Readonly<Record<string, RegExp>> = {
  "secrets.json": /"postgresPassword"|^\{\s*"key"\s*:\s*"[^"]*"\s*\}$/,
  "stack.json": /"faults"/,
  "app.json": /"pid"/,
  "lock.json": /"pid"/,
  "processes.json": /"pid"|^\[\]$/,
  tenant: /^[\w.-]+$/,
};

/**
 * The files and folders that identify a stack's data folder. A stack always creates one of them before its `worker`
 * folder, which a wipe deletes. If none exists, a `worker` folder belongs to the user.
 */
const STACK_MARKER_FILES = ["secrets.json", "tenant", "redis"];

/** Throws a user-facing error if the folder has a file with one of the stack's names that the stack did not create. */
export function checkDataFolder(dataDir: string): void {
  const foreignFiles = Object.entries(SIGNATURES)
    .filter(([name, signature]) => isForeign(join(dataDir, name), signature))
    .map(([name]) => name);
  const names = readdirSync(dataDir);
  if (names.includes("worker") && !STACK_MARKER_FILES.some((name) => names.includes(name)))
    foreignFiles.push("worker");
  if (foreignFiles.length === 0) return;
  throw new Error(
    `The stack would overwrite ${foreignFiles.join(", ")} in ${dataDir}, which it did not create. Give it a separate folder: --data DIR`,
  );
}

function isForeign(path: string, signature: RegExp): boolean {
  if (!existsSync(path)) return false;
  if (!statSync(path).isFile()) return true;
  const text = readFileSync(path, "utf8").trim();
  // A crash can leave a file empty.
  return text !== "" && !signature.test(text);
}

/** The tenant of a data folder that has data, but no record of its tenant. */
const UNRECORDED_TENANT = "local";

const DATA_FOLDERS = ["redis", "postgres", "worker"];

/**
 * Returns the folder's tenant. It is recorded before the first data is written, so that the data stays reachable for as
 * long as it exists. The folder must exist, and the stack must not be running.
 */
export function resolveTenant(dataDir: string): string {
  const path = join(dataDir, "tenant");
  const isEmpty = !DATA_FOLDERS.some((folder) => existsSync(join(dataDir, folder)));
  if (!isEmpty) return existsSync(path) ? readFileSync(path, "utf8").trim() : UNRECORDED_TENANT;
  writeFileSync(path, `${MAIN_TENANT}\n`);
  return MAIN_TENANT;
}
