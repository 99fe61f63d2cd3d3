/** @module Keeps a stack from overwriting the user's files when `--data` names a folder that has some. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** The files that a stack replaces or deletes, each with what any version has written into it. */
const SIGNATURES: Readonly<Record<string, RegExp>> = {
  "secrets.json": /"postgresPassword"|^\{\s*"key"\s*:\s*"[^"]*"\s*\}$/,
  "stack.json": /"faults"/,
  "app.json": /"pid"/,
  "lock.json": /"pid"/,
  "processes.json": /"pid"|^\[\]$/,
  tenant: /^[\w.-]+$/,
};

/** A stack creates one of these before `worker`, the storage that a wipe deletes. */
const BEFORE_WORKER = ["secrets.json", "tenant", "redis"];

/** Throws with a message for users if the folder has a file that is not the stack's under one of the stack's names. */
export function checkDataFolder(dataDir: string): void {
  const foreign = Object.entries(SIGNATURES)
    .filter(([name, signature]) => isForeign(join(dataDir, name), signature))
    .map(([name]) => name);
  const names = readdirSync(dataDir);
  if (names.includes("worker") && !BEFORE_WORKER.some((name) => names.includes(name)))
    foreign.push("worker");
  if (foreign.length === 0) return;
  throw new Error(
    `The stack would overwrite ${foreign.join(", ")} in ${dataDir}, which it did not create. Give it a separate folder: --data DIR`,
  );
}

function isForeign(path: string, signature: RegExp): boolean {
  if (!existsSync(path)) return false;
  if (!statSync(path).isFile()) return true;
  const text = readFileSync(path, "utf8").trim();
  // A crash can leave a file empty.
  return text !== "" && !signature.test(text);
}
