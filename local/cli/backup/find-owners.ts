/** @module Decides for which tenants `export --all` exports a pattern, so that the others cost nothing in it. */
import { type BackupOptions, missingDatabaseSetting, servedPatterns } from "./backup-folder.ts";
import { listTenants } from "./list-tenants.ts";
import { ServiceFailed } from "./pattern-adapter.ts";
import type { ExportablePattern } from "./patterns/patterns.ts";
import { type PatternScan, scanPattern } from "./scan-pattern.ts";
import { isScannedPattern } from "./shared-scans.ts";

export const hasOnlyStores = (backup: BackupOptions): boolean =>
  (backup.patterns ?? servedPatterns(backup)).every((pattern) => pattern === "bloom-sstable");

/** Lists the tenants that have an API key, or data outside the ring, the quorum and the shards. */
export async function findTenants(backup: BackupOptions): Promise<string[]> {
  const { clientOf, keyTenant } = backup;
  if (!hasOnlyStores(backup)) return await listTenants(clientOf());
  // The full list needs Redis and Postgres, so a backup of stores alone avoids it.
  const tenants = await listTenants(clientOf(), "bloom-sstable");
  // The list is also empty if the stores' Durable Object is not bound. Listing one tenant's stores reveals that.
  return tenants.length === 0 && keyTenant !== undefined ? [keyTenant] : tenants;
}

interface Owners {
  readonly owners: readonly string[];
  readonly scan?: PatternScan;
}

/** @param tenants those that the user has named, or else the result of `findTenants` */
export async function findOwners(
  backup: BackupOptions,
  pattern: ExportablePattern,
  tenants: readonly string[],
): Promise<Owners> {
  const named = backup.tenants && [...new Set(backup.tenants)];
  if (named && (named.length === 1 || !isScannedPattern(pattern))) return { owners: named };
  // The list of policies in Durable Objects lacks those that were stored before it existed.
  if (pattern === "rate-limiting" || hasOnlyStores(backup)) return { owners: tenants };
  try {
    if (!isScannedPattern(pattern))
      return { owners: orFirst(await listTenants(backup.clientOf(), pattern), tenants) };
    const scan = await scanPattern(backup.clientOf(), pattern);
    const found = new Set([...scan.tenants.keys(), ...(scan.isComplete ? [] : tenants)]);
    return { owners: named ?? orFirst([...found].sort(), tenants), scan };
  } catch (error) {
    if (!(error instanceof ServiceFailed)) throw error;
    // The export decides whether the pattern may be skipped.
    if (missingDatabaseSetting(error) !== undefined) return { owners: tenants };
    throw new Error(`${pattern}: ${error.message} No backup was written.`);
  }
}

/** An empty pattern gets a file too, so that an import can tell it from one that was not exported. */
const orFirst = (owners: readonly string[], tenants: readonly string[]) =>
  owners.length > 0 ? owners : tenants.slice(0, 1);
