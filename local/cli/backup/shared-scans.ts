/**
 * @module
 * Scans Redis once for all tenants. Listing one tenant's boards scans the whole database, so a backup that did that for
 * each tenant would grow with the square of their number.
 */
import { join } from "node:path";
import { once } from "../../../shared/kernel/once.ts";
import { type BackupOptions, getFilePath } from "./backup-folder.ts";
import { listAllBoards } from "./list-tenants.ts";
import { readLines } from "./read-lines.ts";

/** Returns the options for an export. Redis is scanned when the first tenant needs it. */
export function withExportScans(backup: BackupOptions): BackupOptions {
  const scan = once(() => listAllBoards(backup.clientOf()));
  return { ...backup, boardsOf: async (tenant) => [...((await scan()).get(tenant) ?? [])] };
}

/** Returns the options for a restore. The scan may be older than a comparison, so the file's own boards are always read. */
export function withRestoreScans(backup: BackupOptions): BackupOptions {
  const scanned = withExportScans(backup);
  const boardsOf = async (tenant: string) => {
    const names = new Set(await scanned.boardsOf?.(tenant));
    const file = join(backup.file, getFilePath({ tenant, pattern: "leaderboard", store: "" }));
    for await (const line of readLines(file, Infinity))
      if (line.trim() !== "") names.add(JSON.parse(line).board);
    return [...names];
  };
  return { ...backup, boardsOf };
}
