/** @module Implements `export --all`. The folder has a temporary name until all files are complete. */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Client } from "../../../shared/client/index.ts";
import { mayBeUnsupported, parseMissingSetting } from "../../../shared/client/older-services.ts";
import {
  type BackupOptions,
  createFileTransfer,
  formatFailure,
  formatSummary,
  getFilePath,
  type IndexedFile,
  missingDatabaseSetting,
  type Source,
  scanFile,
  servedPatterns,
  type TransferResult,
  writeIndex,
} from "./backup-folder.ts";
import { ServiceFailed } from "./pattern-adapter.ts";
import { EXPORTABLE_PATTERNS } from "./patterns/patterns.ts";
import { listStores } from "./patterns/stores.ts";
import { describeExclusions } from "./restore-notices.ts";

/**
 * Writes a full backup. Any failure aborts the export, because a backup must be complete.
 *
 * @param only the stores to export, whether or not they exist. Default: all that exist
 * @throws Error with a user-facing message, also after the folder is written if the mount left stores out of it
 */
export async function exportAll(
  backup: BackupOptions,
  only?: readonly Source[],
): Promise<TransferResult> {
  const { file: folder, log } = backup;
  if (existsSync(folder)) throw new Error(`${folder} already exists. Choose another folder.`);
  const partial = `${folder}.partial`;
  const tenants =
    only?.map(({ tenant }) => tenant) ?? backup.tenants ?? (await listTenants(backup.clientOf()));
  const storesOf = async (tenant: string) =>
    only?.filter((one) => one.tenant === tenant).map(({ store }) => store) ??
    (await listStores(backup.clientOf(tenant)));
  // Start over, because comparing the files with the service would take as long as exporting them again.
  if (existsSync(partial) && backup.repeat !== "unchecked") {
    log(
      "The previous export was interrupted, so this one starts over. Pass --unchecked to keep what was already exported.",
    );
    rmSync(partial, { recursive: true });
  }
  mkdirSync(partial, { recursive: true, mode: 0o700 });
  const patterns = backup.patterns ?? servedPatterns(backup);
  const files: IndexedFile[] = [];
  for (const tenant of new Set(tenants)) {
    for (const pattern of patterns) {
      let source = { tenant, pattern, store: "" };
      try {
        const stores = pattern === "bloom-sstable" ? await storesOf(tenant) : [""];
        for (const store of stores) {
          source = { tenant, pattern, store };
          const file = await exportSource(backup, partial, source);
          if (file === null)
            return { isComplete: false, text: `The backup in ${folder} is not complete.` };
          files.push(file);
        }
      } catch (error) {
        const missing = missingDatabaseSetting(error);
        if (missing === undefined || (await isPartlyConfigured(backup, missing)))
          throw new Error(`${formatFailure(source, error)} No backup was written.`);
        log(`Skipping ${pattern}: ${missing} is not set.`);
      }
    }
  }
  const withUnservedStores = await findTenantsWithUnservedStores(backup);
  if (only === undefined && withUnservedStores.length === 0)
    await assertTenantsExist(backup, files);
  writeIndex(partial, files);
  for (const file of files) rmSync(getSnapshotMark(partial, file), { force: true });
  renameSync(partial, folder);
  const notices = [...unservedNotice(backup), describeExclusions({ ...backup, patterns })];
  const text = [`${folder} has ${formatSummary(files)}`, ...notices].join("\n");
  if (withUnservedStores.length === 0) return { isComplete: true, text };
  throw new Error(`${text}\n${unservedStoresMessage(withUnservedStores)}`);
}

/** In an unfinished folder, marks a store's file as being from one snapshot. `--unchecked` needs that for the index. */
const getSnapshotMark = (folder: string, source: Source) =>
  join(folder, `${getFilePath(source)}.snapshot`);

/** Exports one file, unless an earlier run has finished it. Returns null if the export was interrupted. */
async function exportSource(
  backup: BackupOptions,
  folder: string,
  source: Source,
): Promise<IndexedFile | null> {
  const [file, mark] = [join(folder, getFilePath(source)), getSnapshotMark(folder, source)];
  const isStore = source.pattern === "bloom-sstable";
  mkdirSync(dirname(file), { recursive: true });
  if (!existsSync(file)) {
    const done = await createFileTransfer(backup, source).exportTo({ ...backup, file });
    if (isStore && done.isComplete && !done.lacksSnapshot) writeFileSync(mark, "");
  }
  if (backup.signal.aborted) return null;
  return { ...source, ...(await scanFile(file)), ...(isStore && { snapshot: existsSync(mark) }) };
}

/** Returns the selected tenants whose stores the mount does not serve, if the Worker confirms that there are any. */
async function findTenantsWithUnservedStores(backup: BackupOptions): Promise<string[]> {
  if (backup.patterns !== null || servedPatterns(backup).includes("bloom-sstable")) return [];
  const tenants = await listTenants(backup.clientOf(), { with: "stores" }).catch(
    (error: ServiceFailed) => {
      if (!mayBeUnsupported("tenantsWithStores", error)) {
        backup.log(`Warning: the Worker could not say whether it has stores. ${error.message}`);
      }
      return [];
    },
  );
  return tenants.filter((tenant) => backup.tenants?.includes(tenant) ?? true);
}

const unservedStoresMessage = (tenants: readonly string[]) =>
  `The backup lacks the kv.store data of ${tenants.length === 1 ? `the tenant ${tenants[0]}` : `${tenants.length} tenants`}. Import bloomSstable from "edge-kv-patterns/bloom-sstable", add it to the patterns of the tooling mount, deploy, and export again. To leave the stores out on purpose, name the other patterns with --pattern.`;

/** Warns about patterns that the mount does not list, because the Worker may still use them. */
function unservedNotice(backup: BackupOptions): string[] {
  const unserved = EXPORTABLE_PATTERNS.filter((name) => !servedPatterns(backup).includes(name));
  if (backup.patterns !== null || unserved.length === 0) return [];
  return [
    `Not exported, because the Worker's tooling mount does not list them: ${unserved.join(", ")}.`,
  ];
}

/**
 * Whether Redis has a token but no URL. That is a configuration mistake, not a deployment without Redis, so skipping
 * the Redis patterns would leave their data out of the backup.
 */
async function isPartlyConfigured(
  { mount, clientOf }: BackupOptions,
  missing: string,
): Promise<boolean> {
  if (missing !== "UPSTASH_REDIS_REST_URL") return false;
  if (mount) return mount.databases.redis;
  const { alarms = [] } = (await clientOf().request("GET /health/ready")).data ?? {};
  return alarms.some(
    ({ detail, missingSetting = parseMissingSetting(detail) }) => missingSetting === missing,
  );
}

/** Throws if a tenant that the user named has no records and does not exist. */
async function assertTenantsExist(
  { tenants, clientOf }: BackupOptions,
  files: readonly IndexedFile[],
) {
  const emptyTenants = (tenants ?? []).filter(
    (name) => !files.some(({ tenant, records }) => tenant === name && records > 0),
  );
  const existingTenants = emptyTenants.length > 0 ? await listTenants(clientOf()) : [];
  const unknown = emptyTenants.find((name) => !existingTenants.includes(name));
  if (unknown === undefined) return;
  throw new Error(
    `No data was found for the tenant ${unknown}. Check the spelling. No backup was written.`,
  );
}

async function listTenants(
  client: Client,
  filter: { readonly with?: "stores" } = {},
): Promise<string[]> {
  const tenants = new Set<string>();
  for (let cursor: string | null = "0"; cursor !== null; ) {
    const query: { cursor: string } = { ...filter, cursor };
    const { data, error } = await client.request("GET /tenants", { query });
    if (data === undefined) throw new ServiceFailed(error);
    for (const tenant of data.tenants) tenants.add(tenant);
    cursor = data.cursor;
  }
  return [...tenants].sort();
}
