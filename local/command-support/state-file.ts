/** @module Reads and writes the small files in which processes tell each other about their state. */
import { readFileSync, renameSync, writeFileSync } from "node:fs";

/** Returns `null` if the file cannot be read. */
export function tryReadText(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return null;
  }
}

/** Returns `null` if the file cannot be read or is not JSON. The content is not validated. */
export function tryReadJson<Content>(path: string): Content | null {
  try {
    return JSON.parse(readFileSync(path, "utf8"));
  } catch {
    return null;
  }
}

/** Replaces the file atomically. Its mode is 0600, because it may hold secrets. */
export function writeStateFile(path: string, content: object): void {
  const tempPath = `${path}.${process.pid}`;
  writeFileSync(tempPath, `${JSON.stringify(content, null, 2)}\n`, { mode: 0o600 });
  renameSync(tempPath, path);
}
