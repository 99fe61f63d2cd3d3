/** @module Implements `import --all`. */

import { join } from "node:path";
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";
import {
  type BackupIndex,
  type BackupOptions,
  createFileTransfer,
  describeBackup,
  formatFailure,
  formatSummary,
  getFilePath,
  type IndexedFile,
  missingDatabaseSetting,
  notServedMessage,
  type Source,
  servedPatterns,
  type TransferResult,
} from "./backup-folder.ts";
import { STORE_CONCURRENCY, sumProgress } from "./concurrently.ts";
import { noDatabaseMessage } from "./missing-databases.ts";
import { type AdapterOptions, ServiceFailed } from "./pattern-adapter.ts";
import { EXPORTABLE_PATTERNS } from "./patterns/patterns.ts";
import { clearStore } from "./patterns/stores.ts";
import { readBackup } from "./read-backup.ts";
import { CACHE_NOTICE, describeExclusions, otherTenantsNotice } from "./restore-notices.ts";

/** What became of the records. Those of boards are `merged`, because the service does not say which scores it changed. */
type Counts = Record<"written" | "kept" | "merged" | "expired", number>;

interface Failure {
  readonly pattern: string;
  readonly text: string;
  /** Whether the pattern's other files would fail in the same way, each after a long wait. */
  readonly isDown: boolean;
}

interface Report {
  readonly counts: Counts;
  readonly failures: Failure[];
  /** One sentence for each invalid record that was skipped. */
  readonly invalid: string[];
}

/** @throws Error with a user-facing message */
export async function importAll(backup: BackupOptions): Promise<TransferResult> {
  const index = await readBackup(backup);
  backup.log(describeBackup(index));
  return await restoreFiles(backup, index);
}

/**
 * Restores the files of a verified backup. If one fails, the others are still restored, unless their pattern is down.
 *
 * @param unchanged the files whose records the target already has
 * @throws Error with a user-facing message
 */
export async function restoreFiles(
  backup: BackupOptions,
  { createdAt, recordsResets, files }: BackupIndex,
  unchanged: ReadonlySet<Source> = new Set(),
): Promise<TransferResult> {
  const times = { backupAtMs: Date.parse(createdAt), recordsResets };
  const counts: Counts = { written: 0, kept: 0, merged: 0, expired: 0 };
  const report: Report = { counts, failures: [], invalid: [] };
  const { failures } = report;
  const progressOf = sumProgress(backup.onProgress);
  const skipped: Source[] = [];
  let steps = 0;
  const restore = async (source: IndexedFile) => {
    const { pattern } = source;
    if (backup.signal.aborted) return;
    if (unchanged.has(source)) {
      counts.kept += source.records;
      return;
    }
    if (failures.some((one) => one.isDown && one.pattern === pattern)) {
      skipped.push(source);
      return;
    }
    let lastStep = steps;
    const onProgress = (records: number) => {
      lastStep = ++steps;
      progressOf(getFilePath(source))(records);
    };
    try {
      await restoreFile({ ...backup, onProgress }, { ...source, ...times }, report);
      steps += 1;
    } catch (error) {
      // If another store has made progress meanwhile, only this one is unavailable.
      const isDown =
        (error instanceof ServiceFailed && error.isTransient && steps === lastStep) ||
        missingDatabaseSetting(error) !== undefined;
      failures.push({ pattern, text: formatFailure(source, error), isDown });
    }
  };
  // Restore definitions first, because running applications need them.
  for (const pattern of EXPORTABLE_PATTERNS.toReversed()) {
    const own = files.filter((file) => file.pattern === pattern);
    const obstacle = findObstacle(backup, pattern);
    if (obstacle === null)
      await forEachConcurrently(own, pattern === "bloom-sstable" ? STORE_CONCURRENCY : 1, restore);
    else if (own.length > 0) failures.push({ pattern, text: obstacle, isDown: true });
    failures.push(...describeSkipped(pattern, skipped));
  }
  if (!backup.signal.aborted) return conclude(backup, files, report);
  const warning = backup.isReplacing ? " Some stores may be empty, so keep writers paused." : "";
  return { isComplete: false, text: `The restore is incomplete.${warning}` };
}

/** Says why the target cannot take a pattern's data, or returns null if it can. */
function findObstacle(backup: BackupOptions, pattern: Source["pattern"]): string | null {
  if (!servedPatterns(backup).includes(pattern)) return notServedMessage(pattern);
  const missing = backup.missingSettings?.get(pattern);
  return missing === undefined ? null : noDatabaseMessage(pattern, missing);
}

function describeSkipped(pattern: string, skipped: readonly Source[]): Failure[] {
  const count = skipped.filter((one) => one.pattern === pattern).length;
  if (count === 0) return [];
  const unit = pattern === "bloom-sstable" ? "store" : "tenant";
  const subject = `${count.toLocaleString("en-US")} more ${count === 1 ? `${unit} was` : `${unit}s were`}`;
  return [
    { pattern, text: `${pattern} is unavailable, so ${subject} not attempted.`, isDown: true },
  ];
}

/** @throws Error with a user-facing message unless every record was restored */
function conclude(
  backup: BackupOptions,
  files: readonly IndexedFile[],
  { counts, failures, invalid }: Report,
): TransferResult {
  const tenants = files.map(({ tenant }) => tenant);
  const exclusions = describeExclusions({
    ...backup,
    patterns: backup.patterns ?? servedPatterns(backup),
  });
  const notices = [exclusions, CACHE_NOTICE, ...otherTenantsNotice(tenants, backup.keyTenant)];
  if (failures.length + invalid.length > 0) {
    for (const notice of notices) backup.log(notice);
    backup.log(`From the files that were restored, ${formatCounts(counts)}`);
    const texts = failures.map(({ text }) => text);
    throw new Error([...invalid, ...texts, describeNextStep(backup, failures)].join("\n"));
  }
  return {
    isComplete: true,
    text: [
      `Restored from a backup of ${formatSummary(files)}`,
      formatCounts(counts),
      ...notices,
    ].join("\n"),
  };
}

function describeNextStep({ isReplacing, store }: BackupOptions, failures: readonly Failure[]) {
  if (failures.length === 0) return "Everything else was restored.";
  if (isReplacing)
    return "Some stores may be empty or incomplete. Keep writers paused, fix the cause, then run the command again.";
  if (store !== undefined) return "Fix the cause, then run the command again.";
  const patterns = new Set(failures.map(({ pattern }) => pattern));
  return `All other patterns were restored. Fix the cause, then run the command again with --pattern ${[...patterns]}.`;
}

/** Restores a file, and adds its records to the report. Stops early if the signal aborts. */
async function restoreFile(
  backup: BackupOptions,
  source: Source & Pick<AdapterOptions, "backupAtMs" | "recordsResets">,
  { counts, invalid }: Report,
): Promise<void> {
  const { isReplacing, signal } = backup;
  if (isReplacing) await clearStore(backup.clientOf(source.tenant), source.store, signal);
  if (signal.aborted) return;
  let kept = 0;
  const onKept = (count: number) => {
    kept += count;
  };
  const file = join(backup.file, getFilePath(source));
  // The only notice about a store recommends `--replace`.
  const log = isReplacing ? () => {} : backup.log;
  const transfer = createFileTransfer({ ...backup, log }, { ...source, onKept });
  const result = await transfer.importFrom({ ...backup, file, copy: null });
  const { records, expired } = result;
  invalid.push(...(result.invalid ?? []));
  counts[source.pattern === "leaderboard" ? "merged" : "written"] += records - kept;
  counts.kept += kept;
  counts.expired += expired;
  if (isReplacing && kept > 0) {
    throw new Error(
      "It was written to during the restore, so it differs from the backup. Pause its writers.",
    );
  }
}

function formatCounts({ written, kept, merged, expired }: Counts): string {
  const format = (count: number) => count.toLocaleString("en-US");
  return [
    `${format(written)} records were written, and ${format(kept)} were left as they were.`,
    merged > 0 && `${format(merged)} were merged into their boards.`,
    expired > 0 &&
      `${format(expired)} were skipped: they have expired, or their window no longer exists.`,
  ]
    .filter(Boolean)
    .join(" ");
}
