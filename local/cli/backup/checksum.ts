/** @module Compares files with the SHA-256 checksum of the lines that were exported. */
import { createHash, type Hash } from "node:crypto";
import { createReadStream, existsSync, statSync } from "node:fs";
import { toReadError } from "../../command-support/text-file.ts";
import { readLines } from "./read-lines.ts";

/** Hashes the first `bytes` of a file, by default all. */
export async function hashFile(file: string, bytes = Infinity): Promise<Hash> {
  const hash = createHash("sha256");
  if (bytes === 0) return hash;
  for await (const chunk of createReadStream(file, { end: bytes - 1 })) hash.update(chunk);
  return hash;
}

export async function hasChecksum(file: string, sha256: string): Promise<boolean> {
  return existsSync(file) && (await hashFile(file)).digest("hex") === sha256;
}

/** Catches what the lock of an export cannot prevent, such as a second export from another machine. */
export async function assertUnchanged(file: string, sha256: string): Promise<void> {
  if (await hasChecksum(file, sha256)) return;
  throw new Error(
    `${file} was changed or deleted during the export. Check that no other program writes there, and export again.`,
  );
}

/**
 * Like `hasChecksum`, but accepts the line endings and byte-order marks that Git or an editor may have added.
 *
 * @throws Error with a user-facing message if the file cannot be read
 */
export async function hasExportedLines(file: string, sha256: string): Promise<boolean> {
  try {
    if (statSync(file, { throwIfNoEntry: false }) === undefined) return false;
    if (await hasChecksum(file, sha256)) return true;
  } catch (error) {
    throw toReadError(file, error);
  }
  const hash = createHash("sha256");
  try {
    for await (const line of readLines(file, Infinity)) hash.update(`${line}\n`);
  } catch {
    // The file is no longer text.
    return false;
  }
  return hash.digest("hex") === sha256;
}
