/** @module Finds the data that a backup lacks because the Worker's tooling mount does not list its pattern. */
import { type BackupOptions, servedPatterns } from "./backup-folder.ts";
import { listTenants } from "./list-tenants.ts";
import { ServiceFailed } from "./pattern-adapter.ts";
import { EXPORTABLE_PATTERNS, type ExportablePattern } from "./patterns/patterns.ts";

/** Returns a sentence for each pattern that has such data, followed by the remedy. */
export async function describeUnservedData(backup: BackupOptions): Promise<string[]> {
  if (backup.patterns !== null) return [];
  const served = servedPatterns(backup);
  const sentences: string[] = [];
  for (const pattern of EXPORTABLE_PATTERNS) {
    if (served.includes(pattern) || backup.missingSettings?.has(pattern)) continue;
    try {
      const lack = await describeLack(backup, pattern);
      if (lack !== null) sentences.push(`${lack} ${describeRemedy(pattern)}`);
    } catch (error) {
      if (!(error instanceof ServiceFailed)) throw error;
      sentences.push(
        `The Worker could not say whether it has data in ${pattern}, which its tooling mount does not list. ${error.message}`,
      );
      // The other patterns would probably wait for the same database.
      break;
    }
  }
  if (sentences.length === 0) return [];
  return [...sentences, `To export only what the mount lists, pass --pattern ${served}.`];
}

async function describeLack(backup: BackupOptions, pattern: ExportablePattern) {
  const found = await listTenants(backup.clientOf(), pattern);
  const tenants = found.filter((tenant) => backup.tenants?.includes(tenant) ?? true);
  if (tenants.length === 0) return null;
  const owners = tenants.length === 1 ? `the tenant ${tenants[0]}` : `${tenants.length} tenants`;
  return `The backup lacks the ${pattern === "bloom-sstable" ? "kv.store" : pattern} data of ${owners}.`;
}

function describeRemedy(pattern: ExportablePattern): string {
  const name = pattern.replace(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
  return `Import ${name} from "edge-kv-patterns/${pattern}", add it to the patterns of the tooling mount, deploy, and export again.`;
}
