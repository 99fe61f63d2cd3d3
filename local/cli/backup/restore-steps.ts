/** @module What the restore of a store shares with that of the other patterns: writing a file, and reporting on it. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createDataFolder } from "../../command-support/data-folder.ts";
import {
  type BackupOptions,
  createFileTransfer,
  formatSource,
  getFilePath,
  type IndexedFile,
} from "./backup-folder.ts";
import type { AdapterOptions } from "./pattern-adapter.ts";

export type BackupFile = IndexedFile & Pick<AdapterOptions, "backupAtMs" | "recordsResets">;

/** What became of the records. Those of boards are `merged`, because the service does not say which scores it changed. */
export type Counts = Record<"written" | "kept" | "merged" | "expired", number>;

/** Why a plain import has left a part of the target alone. */
export type SkipReason = "in use" | "changed" | "other import" | "emptied" | "erased";

export interface RestoreReport {
  readonly counts: Counts;
  /** One sentence for each invalid record that was skipped, and for each file whose result is incomplete. */
  readonly gaps: string[];
  readonly skipped: { readonly file: IndexedFile; readonly reason: SkipReason }[];
  /** Whether a store has failed after its import may have begun. */
  mayHoldTimers: boolean;
}

interface WriteOptions extends Pick<AdapterOptions, "run"> {
  readonly doneLines?: number;
  readonly onLine?: (line: number, kept: number) => void;
}

/** Returns how many live records were left as they were, or null if the signal has aborted. */
export async function writeRecords(
  backup: BackupOptions,
  source: BackupFile,
  { counts, gaps }: RestoreReport,
  { doneLines = 0, onLine, run }: WriteOptions = {},
): Promise<number | null> {
  if (backup.signal.aborted) return null;
  let kept = 0;
  const onKept = (count: number) => {
    kept += count;
  };
  const file = join(backup.file, getFilePath(source));
  const transfer = createFileTransfer(backup, { ...source, onKept, run });
  const result = await transfer.importFrom({
    ...backup,
    file,
    copy: null,
    doneLines,
    onLine: (line) => onLine?.(line, kept),
  });
  gaps.push(...(result.invalid ?? []));
  counts[source.pattern === "leaderboard" ? "merged" : "written"] += result.records - kept;
  counts.kept += kept + doneLines;
  counts.expired += result.expired;
  return result.isComplete ? kept : null;
}

const PRINTED_NAMES_MAX = 20;

/**
 * Names the records that have kept a live value. A long list goes into a file beside the backup.
 *
 * @param trait completes "a live value that"
 */
export function describeKept(
  backup: BackupOptions,
  source: BackupFile,
  names: readonly string[],
  trait = "differs from the backup",
): string | null {
  if (names.length === 0) return null;
  const quoted = names.map((name) => JSON.stringify(name));
  const subject =
    names.length === 1 ? "1 record has" : `${names.length.toLocaleString("en-US")} records have`;
  const start = `${formatSource(source)}: ${subject} a live value that ${trait}`;
  if (names.length > PRINTED_NAMES_MAX) {
    const folder = `${backup.file}.kept`;
    const file = join(folder, getFilePath(source));
    try {
      createDataFolder(folder);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, `${quoted.join("\n")}\n`);
      return `${start}. Their names are in ${file}.`;
    } catch {
      // In a read-only folder, all names are printed.
    }
  }
  return `${start}: ${quoted.join(", ")}.`;
}
