/**
 * @module
 * Implements `import --all --replace`, which returns stores to their state in a backup.
 *
 * Nothing changes until the backup is verified, the user has agreed, and the current contents are saved as a backup of
 * their own. Every run saves a new copy, so a repeat loses neither the original data nor what was written in between.
 */

import { readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";
import {
  type BackupIndex,
  type BackupOptions,
  describeBackup,
  getFilePath,
  type IndexedFile,
  type TransferResult,
} from "./backup-folder.ts";
import { STORE_CONCURRENCY } from "./concurrently.ts";
import { exportStores } from "./export-all.ts";
import { PathTakenError } from "./export-lock.ts";
import { restoreFiles } from "./import-all.ts";
import { checkFile } from "./import-file.ts";
import { parseRecord } from "./patterns/key-record.ts";
import { endAnyImport } from "./patterns/store-run.ts";
import { formatStoreNames, listStores } from "./patterns/stores.ts";
import { deleteProgress, readProgress, writeProgress } from "./progress-file.ts";
import { readBackup } from "./read-backup.ts";
import { addRecords, removeUndoneRecords } from "./store-records.ts";

const NOTHING_CHANGED = "Nothing was replaced.";

interface SafetyCopy {
  readonly files: readonly IndexedFile[];
  /** The copies of unfinished runs with the same backup, target and selection, oldest first, and then this one. */
  readonly folders: readonly string[];
}

/** @throws Error with a user-facing message */
export async function replaceStores(
  options: BackupOptions,
  confirm: () => Promise<boolean>,
): Promise<TransferResult> {
  const backup = { ...options, isReplacing: true };
  const { file: folder, tenants, log } = backup;
  const index = await readBackup(backup);
  const { files } = index;
  if (files.length === 0) {
    const owners = tenants === null ? "" : ` of ${tenants.join(", ")}`;
    throw new Error(
      `${folder} contains no stores${owners}. Choose another backup. ${NOTHING_CHANGED}`,
    );
  }
  for (const source of files) {
    await checkFile(join(folder, getFilePath(source)), { parse: parseRecord }, null);
  }
  log(describeBackup(index));
  await describePlan(backup, files);
  if (!(await confirm())) throw new Error(`Cancelled. ${NOTHING_CHANGED}`);

  const saved = await saveCopy(backup, index);
  if (saved === null) return { isComplete: false, text: NOTHING_CHANGED };
  const [original, ...later] = saved.folders;
  if (later.length > 0)
    log(`An earlier run did not finish. What it left is saved in ${later.at(-1)}.`);
  log(
    `The previous contents are saved in ${original}. To undo, import that folder with --replace.`,
  );
  const unchanged = findUnchanged(files, saved);
  if (unchanged.size > 0) {
    const [some, all] = [unchanged.size, files.length].map((count) =>
      count.toLocaleString("en-US"),
    );
    log(`Skipping the stores that are unchanged since the backup: ${some} of ${all}.`);
  }
  await forEachConcurrently(unchanged, STORE_CONCURRENCY, async ([source, current]) => {
    // Writes since the backup may have left the keys as they were, as a payment and its refund do.
    if (source.idempotency?.sha256 !== current.idempotency?.sha256) {
      await removeUndoneRecords(backup, source, { equalIn: current.snapshotName });
      await addRecords(backup, source);
    }
    // An earlier run may have stopped after its last write.
    if (!backup.signal.aborted) await endAnyImport(backup.clientOf(source.tenant), source.store);
  });
  const result = await restoreFiles(backup, index, new Set(unchanged.keys()));
  if (result.isComplete) for (const copy of saved.folders) deleteProgress(copy);
  return result;
}

/** Maps the files whose keys the store still has to their counterparts in the safety copy. */
function findUnchanged(files: readonly IndexedFile[], saved: SafetyCopy) {
  const identify = ({ tenant, store, sha256 }: IndexedFile) => `${tenant} ${store} ${sha256}`;
  const copies = new Map(saved.files.map((copy) => [identify(copy), copy]));
  return new Map(
    files.flatMap((file) => {
      const copy = copies.get(identify(file));
      return copy === undefined ? [] : [[file, copy] as const];
    }),
  );
}

async function describePlan(backup: BackupOptions, files: readonly IndexedFile[]) {
  const { clientOf, log } = backup;
  const isOneStore = backup.store !== undefined;
  const tenants = new Set(files.map(({ tenant }) => tenant));
  await forEachConcurrently(tenants, STORE_CONCURRENCY, async (tenant) => {
    const own = files.filter((file) => file.tenant === tenant);
    const listed = new Set(own.map(({ store }) => store));
    const existing = new Set(await listStores(clientOf(tenant)));
    const report = (what: string, stores: readonly string[]) => {
      if (stores.length > 0) log(`Tenant ${tenant}: ${what}: ${formatStoreNames(stores)}.`);
    };
    report("These stores will be cleared and restored, if they have changed", [...listed]);
    report(
      "These do not exist now, and will come back",
      own
        .filter(({ store, records }) => records > 0 && !existing.has(store))
        .map(({ store }) => store),
    );
    report(
      "These are not in the backup, and stay as they are",
      isOneStore ? [] : [...existing].filter((store) => !listed.has(store)),
    );
    report(
      "Warning: these were exported without a snapshot, and may hold only part of a batch",
      own.filter(({ snapshot }) => !snapshot).map(({ store }) => store),
    );
  });
  log(
    isOneStore
      ? "Pause this store's writers until this has finished. Its changes since the backup are undone. No other store is touched."
      : "Pause all writers until this has finished. Every change since the backup is undone, so erased customers come back.",
  );
}

/**
 * Exports the stores to a new folder beside the backup. A progress file marks the folder until its stores are replaced.
 * Returns null if the export was interrupted.
 */
async function saveCopy(
  backup: BackupOptions,
  { createdAt, files }: BackupIndex,
): Promise<SafetyCopy | null> {
  const prefix = getCopyPrefix(backup);
  const numbers = listCopyNumbers(prefix);
  const earlier = numbers.map((number) => prefix + number);
  const { file, saved } = await exportToFreeFolder(backup, files, (numbers.at(-1) ?? 0) + 1);
  if (saved === null) return null;
  const selection = backup.store === undefined ? backup.tenants : files.map(getFilePath);
  const transferId = `${backup.copy} ${selection} ${createdAt}`;
  writeProgress(file, { copy: transferId, records: 0, bytes: 0, next: "" });
  const unfinished = earlier.filter((folder) => readProgress(folder, transferId) !== null);
  return { files: saved, folders: [...unfinished, file] };
}

const getCopyPrefix = ({ file }: BackupOptions) => `${file}.replaced-`;

/** Skips the numbers that concurrent runs, such as the rollback of another customer, have taken. */
async function exportToFreeFolder(
  backup: BackupOptions,
  files: readonly IndexedFile[],
  firstNumber: number,
) {
  for (let number = firstNumber; ; number += 1) {
    const file = getCopyPrefix(backup) + number;
    const saved = await exportStores({ ...backup, file, repeat: "restart" }, files).catch(
      (error: Error) => {
        if (error instanceof PathTakenError) return "taken" as const;
        throw new Error(
          `The current contents could not be saved in ${file}. ${error.message} ${NOTHING_CHANGED}`,
        );
      },
    );
    if (saved !== "taken") return { file, saved };
  }
}

/** Returns the numbers that follow a path prefix, in ascending order. Deleted copies leave gaps. */
function listCopyNumbers(prefix: string): number[] {
  const start = basename(prefix);
  return readdirSync(dirname(prefix))
    .filter((name) => name.startsWith(start))
    .map((name) => Number(name.slice(start.length)))
    .filter(Number.isSafeInteger)
    .sort((one, other) => one - other);
}
