/**
 * @module
 * The folder of a backup in progress. Each finished file has a receipt with its entry for the index, so that `--unchecked`
 * can keep the file without trusting what is on disk.
 */

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";
import { parseJson } from "../../../shared/kernel/json/parse-json.ts";
import { createDataFolder } from "../../command-support/data-folder.ts";
import {
  type BackupOptions,
  createFileTransfer,
  getFilePath,
  IndexedFile,
  type Source,
  writeIndex,
} from "./backup-folder.ts";
import { assertUnchanged, hasChecksum } from "./checksum.ts";
import { STORE_CONCURRENCY, sumProgress } from "./concurrently.ts";
import type { AdapterOptions } from "./pattern-adapter.ts";
import { EXPORTABLE_PATTERNS } from "./patterns/patterns.ts";
import { deleteProgress } from "./progress-file.ts";
import { exportRecords, listChecksums } from "./store-records.ts";

interface AddOptions extends Pick<AdapterOptions, "needsSnapshot" | "inBoardSlot" | "findNames"> {
  /** Replaces the backup's signal. */
  readonly signal?: AbortSignal;
}

export interface PartialBackup {
  /** The files that are finished, sorted by tenant, pattern and store. */
  files(): IndexedFile[];
  /** Exports one file, unless an earlier run has finished it or this run has been stopped. */
  add(source: Source, options?: AddOptions): Promise<void>;
  /** Makes the next `add` of an unfinished file start over. */
  discard(source: Source): void;
  /** Verifies the files, writes the index, and gives the folder its final name. */
  finish(): Promise<void>;
}

/** The caller must hold the export's lock. */
export function openPartialBackup(backup: BackupOptions): PartialBackup {
  const folder = `${backup.file}.partial`;
  // Start over, because comparing the files with the service would take as long as exporting them again.
  if (existsSync(folder) && backup.repeat !== "unchecked") {
    backup.log(
      "The previous export was interrupted, so this one starts over. Pass --unchecked to keep what was already exported.",
    );
    rmSync(folder, { recursive: true });
  }
  createDataFolder(folder);
  const finished = new Map<string, IndexedFile>();
  const files = () =>
    [...finished.values()].sort((one, other) => (sortKey(one) < sortKey(other) ? -1 : 1));
  const pathOf = (source: Source) => join(folder, getFilePath(source));
  const progressOf = sumProgress(backup.onProgress);
  return {
    files,
    async add(source, { signal = backup.signal, ...options } = {}) {
      if (signal.aborted) return;
      const file = pathOf(source);
      const earlier = readReceipt(file);
      if (earlier !== undefined && (await isIntact(folder, earlier))) {
        finished.set(file, earlier);
        return;
      }
      mkdirSync(dirname(file), { recursive: true });
      rmSync(file, { force: true });
      let snapshotName: string | undefined;
      const onSnapshot = (name: string) => {
        snapshotName = name;
      };
      const transfer = createFileTransfer(backup, { ...source, ...options, onSnapshot });
      const done = await transfer.exportTo({
        ...backup,
        file,
        signal,
        onProgress: progressOf(file),
      });
      if (!done.isComplete) return;
      const ofRecords =
        snapshotName === undefined
          ? {}
          : await exportRecords({ ...backup, file: folder, signal }, source, snapshotName);
      if (ofRecords === null) return;
      const { tenant, pattern, store } = source;
      const { records, sha256 } = done;
      const { idempotency, gaps = done.gaps } = ofRecords;
      const snapshot = pattern === "bloom-sstable" ? true : undefined;
      const entry = {
        tenant,
        pattern,
        store,
        records,
        sha256,
        snapshot,
        snapshotName,
        idempotency,
        gaps,
      };
      writeFileSync(getReceiptPath(file), JSON.stringify(entry));
      finished.set(file, entry);
    },
    discard: (source) => deleteProgress(pathOf(source)),
    async finish() {
      const checksums = files().flatMap((entry) => listChecksums(folder, entry));
      await forEachConcurrently(checksums, STORE_CONCURRENCY, ({ file, sha256 }) =>
        assertUnchanged(file, sha256),
      );
      writeIndex(folder, files(), backup.target);
      // This throws if the folder has been emptied since the files were verified.
      for (const file of finished.keys()) rmSync(getReceiptPath(file));
      renameSync(folder, backup.file);
    },
  };
}

async function isIntact(folder: string, entry: IndexedFile): Promise<boolean> {
  for (const { file, sha256 } of listChecksums(folder, entry))
    if (!(await hasChecksum(file, sha256))) return false;
  return true;
}

const sortKey = ({ tenant, pattern, store }: Source) =>
  `${tenant} ${EXPORTABLE_PATTERNS.indexOf(pattern)} ${store}`;

const getReceiptPath = (file: string) => `${file}.receipt`;

function readReceipt(file: string): IndexedFile | undefined {
  if (!existsSync(getReceiptPath(file))) return undefined;
  const json = parseJson(readFileSync(getReceiptPath(file), "utf8"));
  return IndexedFile.safeParse(json.kind === "json" && json.value).data;
}
