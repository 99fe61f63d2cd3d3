/**
 * @module
 * The name and temporary folder of one `exec` run. If a run is killed, the next run removes its folder.
 */
import { randomBytes } from "node:crypto";
import { mkdir, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type FolderLock,
  lockFolder,
  tryLockFolder,
} from "../../stack/supervisor/processes/folder-lock.ts";

const PREFIX = "edge-kv-patterns-";
const RUN_FOLDER_NAME = new RegExp(`^${PREFIX}run_[0-9a-f]{12}$`);

export interface RunFolder extends AsyncDisposable {
  /** Unique to this run, and valid both as an `INSTANCE` and as a database name. */
  readonly name: string;
  /** An existing, empty folder. */
  readonly dir: string;
}

/** Creates the folder for a new run, and removes the folders of runs that were killed. */
export async function openRunFolder(): Promise<RunFolder> {
  await removeAbandoned();
  const name = `run_${randomBytes(6).toString("hex")}`;
  const folder = join(tmpdir(), PREFIX + name);
  // Take the lock first, because an unlocked folder looks abandoned.
  const lock = await lockFolder(folder);
  // Use a subfolder, because a stack locks its own data folder.
  const dir = join(folder, "data");
  await mkdir(dir, { recursive: true, mode: 0o700 });
  return { name, dir, [Symbol.asyncDispose]: () => remove(folder, lock) };
}

async function removeAbandoned(): Promise<void> {
  for (const entry of await readdir(tmpdir())) {
    if (!RUN_FOLDER_NAME.test(entry)) continue;
    const folder = join(tmpdir(), entry);
    // Locking fails if the folder belongs to another user.
    const lock = await tryLockFolder(folder).catch(() => null);
    if (lock !== null) await remove(folder, lock);
  }
}

async function remove(folder: string, lock: FolderLock): Promise<void> {
  // A failed removal must not fail the run. The next run tries again.
  await rm(folder, { recursive: true, force: true }).catch(() => undefined);
  await lock.release();
}
