/** @module Implements `import --all`. */
import { join } from "node:path";
import {
  type BackupIndex,
  type BackupOptions,
  createFileTransfer,
  describeAge,
  formatFailure,
  formatSummary,
  getFilePath,
  missingDatabaseSetting,
  notServedMessage,
  readBackup,
  type Source,
  servedPatterns,
  type TransferResult,
} from "./backup-folder.ts";
import { type AdapterOptions, ServiceFailed } from "./pattern-adapter.ts";
import { EXPORTABLE_PATTERNS } from "./patterns/patterns.ts";
import { clearStore } from "./patterns/stores.ts";
import { describeExclusions, otherTenantsNotice } from "./restore-notices.ts";

/** What became of the records. Those of boards are `merged`, because the service does not say which scores it changed. */
type Counts = Record<"written" | "kept" | "merged" | "expired", number>;

/** @throws Error with a user-facing message */
export async function importAll(backup: BackupOptions): Promise<TransferResult> {
  const index = await readBackup(backup);
  backup.log(describeAge(index));
  return await restoreFiles(backup, index);
}

/**
 * Restores the files of a verified backup. If one fails, the others are still restored.
 *
 * @throws Error with a user-facing message
 */
export async function restoreFiles(
  backup: BackupOptions,
  { createdAt, recordsResets, files }: BackupIndex,
): Promise<TransferResult> {
  const legacyBackupAtMs = recordsResets ? undefined : Date.parse(createdAt);
  const failures: { readonly pattern: string; readonly text: string; readonly isDown: boolean }[] =
    [];
  const counts: Counts = { written: 0, kept: 0, merged: 0, expired: 0 };
  // Restore definitions first, because running applications need them.
  const getPatternIndex = ({ pattern }: Source) => EXPORTABLE_PATTERNS.indexOf(pattern);
  for (const source of files.toSorted(
    (one, other) => getPatternIndex(other) - getPatternIndex(one),
  )) {
    const { pattern } = source;
    if (failures.some((one) => one.isDown && one.pattern === pattern)) continue;
    if (!servedPatterns(backup).includes(pattern)) {
      failures.push({ pattern, text: notServedMessage(pattern), isDown: true });
      continue;
    }
    try {
      const isComplete = await restoreFile(backup, { ...source, legacyBackupAtMs }, counts);
      if (!isComplete) return { isComplete, text: "The restore is incomplete." };
    } catch (error) {
      // If the pattern is down, its other files would fail in the same way, each after a long wait.
      const isDown =
        (error instanceof ServiceFailed && error.isTransient) ||
        missingDatabaseSetting(error) !== undefined;
      failures.push({ pattern, text: formatFailure(source, error), isDown });
    }
  }
  const tenants = files.map(({ tenant }) => tenant);
  const exclusions = describeExclusions({
    ...backup,
    patterns: backup.patterns ?? servedPatterns(backup),
  });
  const notices = [exclusions, ...otherTenantsNotice(tenants, backup.keyTenant)];
  if (failures.length > 0) {
    for (const notice of notices) backup.log(notice);
    backup.log(`From the files that were restored, ${formatCounts(counts)}`);
    const patterns = new Set(failures.map(({ pattern }) => pattern));
    const rest = backup.isReplacing
      ? "Some stores may be empty or incomplete. Keep writers paused, fix the cause, then run the command again."
      : `All other patterns were restored. Fix the cause, then run the command again with --pattern ${[...patterns]}.`;
    throw new Error([...failures.map(({ text }) => text), rest].join("\n"));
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

/** Adds the file's records to `counts` once it is restored. Returns false if the import was interrupted. */
async function restoreFile(
  backup: BackupOptions,
  source: Source & Pick<AdapterOptions, "legacyBackupAtMs">,
  counts: Counts,
): Promise<boolean> {
  const { isReplacing, signal } = backup;
  if (isReplacing) await clearStore(backup.clientOf(source.tenant), source.store, signal);
  if (signal.aborted) return false;
  let kept = 0;
  const onKept = (count: number) => {
    kept += count;
  };
  const file = join(backup.file, getFilePath(source));
  // The only notice about a store recommends importing its file, which is no way to finish a replacement.
  const log = isReplacing ? () => {} : backup.log;
  const transfer = createFileTransfer({ ...backup, log }, { ...source, onKept });
  const { records, expired, isComplete } = await transfer.importFrom({
    ...backup,
    file,
    copy: null,
  });
  counts[source.pattern === "leaderboard" ? "merged" : "written"] += records - kept;
  counts.kept += kept;
  counts.expired += expired;
  if (isReplacing && kept > 0) {
    throw new Error(
      "It was written to during the restore, so it differs from the backup. Pause its writers.",
    );
  }
  return isComplete;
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
