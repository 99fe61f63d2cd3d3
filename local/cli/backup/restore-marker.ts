/**
 * @module
 * Remembers which files an `import --all` has begun to restore into an empty target, in a folder beside the backup. Without
 * that, a half-restored target would look the same as one whose records were deleted on purpose. A store has a marker of
 * its own, so here it is only listed once it is finished, to tell a repeated command from a new restore.
 */

import { hash } from "node:crypto";
import { readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { createDataFolder } from "../../command-support/data-folder.ts";
import { type BackupOptions, getFilePath, type IndexedFile } from "./backup-folder.ts";
import { deleteProgress, getProgressPath, readProgress, writeProgress } from "./progress-file.ts";

/** An older marker says too little about what has happened to the target since. */
const AGE_MS_MAX = 24 * 3_600_000;

export interface Restored {
  /** How many of the file's lines have been handled, or Infinity once the file is finished. */
  readonly lines: number;
  /** How many leading lines were written without meeting a live record. Their later changes are ordinary writes. */
  readonly cleanLines: number;
}

export interface RestoreMarker {
  read(): Restored | null;
  write(restored: Restored): void;
  delete(): void;
}

export function restoreMarker(backup: BackupOptions, source: IndexedFile): RestoreMarker {
  const folder = `${backup.file}.restoring`;
  const copy = `${backup.copy} ${getFilePath(source)} ${source.sha256}`;
  const file = join(folder, hash("sha256", copy));
  return {
    read() {
      const progress = readProgress(file, copy);
      if (progress === null) return null;
      if (Date.now() - statSync(getProgressPath(file)).mtimeMs > AGE_MS_MAX) return null;
      return { lines: Number(progress.next), cleanLines: progress.records };
    },
    write({ lines, cleanLines }) {
      try {
        createDataFolder(folder);
        writeProgress(file, { copy, records: cleanLines, bytes: 0, next: String(lines) });
      } catch (error) {
        backup.log(
          `Progress cannot be saved in ${folder} (${asRecord(error)["code"]}), so an interrupted import needs --merge to continue.`,
        );
      }
    },
    delete() {
      try {
        deleteProgress(file);
        if (readdirSync(folder).every((name) => name === ".gitignore"))
          rmSync(folder, { recursive: true });
      } catch {
        // The folder is missing or read-only.
      }
    },
  };
}
