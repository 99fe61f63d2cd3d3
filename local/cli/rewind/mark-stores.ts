/** @module Implements `rewind --mark`, which saves the stores' bookmarks and changes nothing. */
import { existsSync } from "node:fs";
import { formatCount } from "../../../shared/kernel/format-count.ts";
import { UsageError } from "../../command-support/command-error.ts";
import { createDataFolder } from "../../command-support/data-folder.ts";
import type { BackupOptions, TransferResult } from "../backup/backup-folder.ts";
import { assertStoreExists } from "../backup/patterns/stores.ts";
import { type Bookmark, writeMark } from "./rewind-folder.ts";
import { forEachStore, label, planRewind, selectStores } from "./store-requests.ts";

const NO_MARK = "No mark was saved.";

/** A mark is complete or missing, because a store that it lacks counts as a younger one. */
export async function markStores(backup: BackupOptions, folder: string): Promise<TransferResult> {
  if (existsSync(folder)) throw new UsageError(`${folder} already exists. Choose another folder.`);
  const bookmarks: Bookmark[] = [];
  await forEachStore(backup, await selectStores(backup), {
    name: "marking",
    async run(store) {
      bookmarks.push(await planRewind(backup, store, { to: null, dryRun: true }));
      if (backup.store) await assertStoreExists(backup.clientOf(store.tenant), store.store);
    },
    onFailure(store, { code, message }) {
      const wasJustErased = code === "store_destroyed" && backup.store === undefined;
      if (!wasJustErased) throw new Error(`${label(store)}: ${message} ${NO_MARK}`);
    },
  });
  if (backup.signal.aborted) return { isComplete: false, text: NO_MARK };
  createDataFolder(folder);
  writeMark(folder, bookmarks);
  const text = `${folder} marks ${formatCount(bookmarks.length, "store")}. To return there within 30 days, pass that folder as --to.`;
  return { isComplete: true, text };
}
