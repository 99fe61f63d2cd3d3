/** @module Creates the folders in which commands keep users' data and secrets. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Creates a folder, if necessary, that only its owner can read and that Git ignores, wherever it is moved. The folder
 * must belong to the command, because Git also ignores what it already holds.
 */
export function createDataFolder(folder: string): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const rules = join(folder, ".gitignore");
  if (!existsSync(rules)) writeFileSync(rules, "*\n");
}
