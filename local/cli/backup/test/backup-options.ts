/** @module Runs `export --all` and `import --all` in a test's own process, with the commands' own client. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Fetch } from "../../../../shared/client/platform/abortable.ts";
import { BackupIndex, type BackupOptions } from "../backup-folder.ts";
import { connect } from "../target-client.ts";
import { OPERATOR_KEY } from "./start-target.ts";

export function backupOptions(url: string, file: string, send: Fetch = fetch): BackupOptions {
  const hooks = { log() {}, signal: new AbortController().signal };
  const clientOf = connect({ ...hooks, url, key: OPERATOR_KEY, hasResponded: true }, send);
  return { ...hooks, file, clientOf, copy: "", tenants: null, patterns: null, onProgress() {} };
}

/** Returns how many records a backup has of each tenant that has any. */
export function countRecords({ file }: BackupOptions): Record<string, number> {
  const { files } = BackupIndex.parse(JSON.parse(readFileSync(join(file, "backup.json"), "utf8")));
  const counts: Record<string, number> = {};
  for (const { tenant, records } of files)
    if (records > 0) counts[tenant] = (counts[tenant] ?? 0) + records;
  return counts;
}
