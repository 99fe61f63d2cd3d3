/**
 * @module
 * Implements `import --all --replace`, which returns stores to their state in a backup.
 *
 * Nothing changes until the backup is verified, the user has agreed, and the current contents are saved as a backup of
 * their own. Every run saves a new copy, so a repeat loses neither the original data nor what was written in between.
 */
import { readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import {
  type BackupIndex,
  type BackupOptions,
  describeAge,
  getFilePath,
  type IndexedFile,
  readBackup,
  type TransferResult,
} from "./backup-folder.ts";
import { exportAll } from "./export-all.ts";
import { restoreFiles } from "./import-all.ts";
import { checkFile } from "./import-file.ts";
import { parseRecord } from "./patterns/key-record.ts";
import { formatStoreNames, listStores } from "./patterns/stores.ts";
import { deleteProgress, readProgress, writeProgress } from "./progress-file.ts";

const NOTHING_CHANGED = "Nothing was replaced.";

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
  log(describeAge(index));
  await describePlan(backup, files);
  if (!(await confirm())) throw new Error(`Cancelled. ${NOTHING_CHANGED}`);

  const copies = await saveCopy(backup, index);
  if (copies === null) return { isComplete: false, text: NOTHING_CHANGED };
  const [original, ...later] = copies;
  if (later.length > 0)
    log(`An earlier run did not finish. What it left is saved in ${later.at(-1)}.`);
  log(
    `The previous contents are saved in ${original}. To undo, import that folder with --replace.`,
  );
  const result = await restoreFiles(backup, index);
  if (result.isComplete) for (const copy of copies) deleteProgress(copy);
  return result;
}

async function describePlan({ clientOf, log }: BackupOptions, files: readonly IndexedFile[]) {
  for (const tenant of new Set(files.map(({ tenant }) => tenant))) {
    const own = files.filter((file) => file.tenant === tenant);
    const listed = new Set(own.map(({ store }) => store));
    const existing = new Set(await listStores(clientOf(tenant)));
    const report = (what: string, stores: readonly string[]) => {
      if (stores.length > 0) log(`Tenant ${tenant}: ${what}: ${formatStoreNames(stores)}.`);
    };
    report("These stores will be cleared and restored", [...listed]);
    report(
      "These do not exist now, and will come back",
      own
        .filter(({ store, records }) => records > 0 && !existing.has(store))
        .map(({ store }) => store),
    );
    report(
      "These are not in the backup, and stay as they are",
      [...existing].filter((store) => !listed.has(store)),
    );
    report(
      "Warning: these were exported without a snapshot, and may hold only part of a batch",
      own.filter(({ snapshot }) => !snapshot).map(({ store }) => store),
    );
  }
  log(
    "Pause all writers until this has finished. Every change since the backup is undone, so erased customers come back.",
  );
}

/**
 * Exports the stores to a new folder beside the backup. A progress file marks the folder until its stores are replaced.
 * Returns the marked folders of the same backup, target and tenants, oldest first, or null if the export was interrupted.
 */
async function saveCopy(
  backup: BackupOptions,
  { createdAt, files }: BackupIndex,
): Promise<string[] | null> {
  const prefix = `${backup.file}.replaced-`;
  const numbers = listCopyNumbers(prefix);
  const earlier = numbers.map((number) => prefix + number);
  const file = prefix + ((numbers.at(-1) ?? 0) + 1);
  const saved = await exportAll({ ...backup, file, repeat: "anew" }, files).catch(
    (error: Error) => {
      throw new Error(
        `The current contents could not be saved in ${file}. ${error.message} ${NOTHING_CHANGED}`,
      );
    },
  );
  if (!saved.isComplete) return null;
  const transferId = `${backup.copy} ${backup.tenants} ${createdAt}`;
  writeProgress(file, { copy: transferId, records: 0, bytes: 0, next: "" });
  return [...earlier.filter((folder) => readProgress(folder, transferId) !== null), file];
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
