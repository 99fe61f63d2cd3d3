/**
 * @module
 * Lets the tenants of a backup share one scan for each pattern. Listing one tenant's boards scans all of Redis, and listing
 * its keys visits every partition, stripe or slot, however little the tenant has.
 */
import { join } from "node:path";
import { once } from "../../../shared/kernel/once.ts";
import { type BackupOptions, getFilePath, type IndexedFile, type Source } from "./backup-folder.ts";
import type { ExportablePattern } from "./patterns/patterns.ts";
import { readLines } from "./read-lines.ts";
import { NODE_BASED_PATTERNS } from "./restore-notices.ts";
import { type PatternScan, scanPattern } from "./scan-pattern.ts";

/** A restore lists a tenant that has more than this many records, and more than this share of its pattern's. */
const LARGE_TENANT = { records: 100, share: 1 / 10 };

export const isScannedPattern = (pattern: ExportablePattern): boolean =>
  pattern === "leaderboard" || NODE_BASED_PATTERNS.some((one) => one === pattern);

function findNames({ tenants, isComplete }: PatternScan, tenant: string): Iterable<string> | null {
  return isComplete && tenants.get(tenant) !== null ? (tenants.get(tenant) ?? []) : null;
}

const sorted = (names: Iterable<string> | null) => names && [...new Set(names)].sort();

/**
 * Returns the `findNames` for the export of a tenant.
 *
 * @param isFirst the first tenant's keys are listed, because only a listing fails if a slot or a partition is lost
 */
export function exportedNames(scan: PatternScan, { pattern, tenant }: Source, isFirst: boolean) {
  const isListed = isFirst && pattern !== "leaderboard";
  return once(async () => (isListed ? null : sorted(findNames(scan, tenant))));
}

/** Returns the options for a restore. A pattern is scanned when its first file is compared with the target. */
export function withRestoreScans(
  backup: BackupOptions,
  files: readonly IndexedFile[],
): BackupOptions {
  const scans = new Map<string, () => Promise<PatternScan>>();
  for (const [pattern, own] of Map.groupBy(files, (file) => file.pattern)) {
    if (!isScannedPattern(pattern) || own.length === 1) continue;
    const scan = once(() => scanPattern(backup.clientOf(), pattern));
    const total = own.reduce((sum, { records }) => sum + records, 0);
    const recordsMax = Math.max(LARGE_TENANT.records, LARGE_TENANT.share * total);
    for (const file of own) if (file.records <= recordsMax) scans.set(getFilePath(file), scan);
  }
  const namesToCompare = async (source: Source) => {
    const scan = await scans.get(getFilePath(source))?.();
    const live = scan && findNames(scan, source.tenant);
    if (!live) return null;
    // The scan may be older than the comparison, so what the restore writes is always read.
    const names = new Set(live);
    for await (const line of readLines(join(backup.file, getFilePath(source)), Infinity)) {
      if (line.trim() !== "")
        names.add(JSON.parse(line)[source.pattern === "leaderboard" ? "board" : "key"]);
    }
    return sorted(names);
  };
  return { ...backup, nameFinderOf: (source) => once(() => namesToCompare(source)) };
}
