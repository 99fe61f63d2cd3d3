/**
 * @module
 * Lets only one export at a time write a file or folder. A killed export blocks nobody.
 *
 * The folder lock decides between exports that start together, but it lives in the temporary directory, which a scheduler
 * may not share with a terminal. So the holder also records its process beside the output.
 */

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { createDataFolder } from "../../command-support/data-folder.ts";
import { tryLockFolder } from "../../stack/supervisor/processes/folder-lock.ts";
import { identify, readIfRunning } from "../../stack/supervisor/processes/process-identity.ts";

/** Another export is writing the path, or has written it. */
export class PathTakenError extends Error {
  override readonly name = "PathTakenError";
}

/** @throws Error with a user-facing message if another export holds the lock, or the folder is not writable */
export async function withExportLock<Result>(
  path: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const [parent, holderFile] = [dirname(path), `${path}.partial.lock`];
  if (!existsSync(parent)) writeIn(parent, () => createDataFolder(parent));
  // A container may have no writable temporary directory.
  await using lock = await tryLockFolder(`${path}.partial`).catch(() => undefined);
  if (lock === null || readIfRunning(holderFile) !== null) {
    throw new PathTakenError(
      `Another export is already writing ${path}. Wait for it to finish, or stop it.`,
    );
  }
  writeIn(parent, () => writeFileSync(holderFile, JSON.stringify(identify(process.pid))));
  return await work().finally(() => rmSync(holderFile, { force: true }));
}

function writeIn(folder: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    throw new Error(
      `Cannot write to ${folder} (${asRecord(error)["code"]}). Keep the backup in a folder that is not read-only or full.`,
    );
  }
}
