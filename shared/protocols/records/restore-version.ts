/**
 * @module
 * The version that a write expects if it restores a key of a sorted store from a backup. It matches a key that is absent or
 * damaged. No store issues it.
 */

export const restoreVersion = (backupAtMs: number): string => `~restore-${backupAtMs}`;

/** Returns the time of the backup, or null for any other version. */
export function parseRestoreVersion(version: string): number | null {
  const match = /^~restore-(\d+)$/.exec(version);
  return match && Number(match[1]);
}
