/** @module Selects the files of a backup that an import restores, and verifies them. */
import { statSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { parseJson } from "../../../shared/kernel/json/parse-json.ts";
import { readTextFile } from "../../command-support/text-file.ts";
import { BackupIndex, type BackupOptions, INDEX_FILE, type IndexedFile } from "./backup-folder.ts";
import { hasExportedLines } from "./checksum.ts";
import { displayName, formatStoreNames } from "./patterns/stores.ts";
import { listChecksums } from "./store-records.ts";

const rejection = (reason: string) => new Error(`${reason} Nothing was imported.`);

/** Returns the index, with only the files to restore. Throws if any of them is missing or fails its checksum. */
export async function readBackup(backup: BackupOptions): Promise<BackupIndex> {
  const { file: folder, tenants, patterns, isReplacing } = backup;
  const { files: all, ...index } = readIndex(folder);
  const missing =
    tenants?.find((name) => !all.some(({ tenant }) => tenant === name)) ??
    patterns?.find(
      (name) => name !== "bloom-sstable" && !all.some(({ pattern }) => pattern === name),
    );
  if (missing !== undefined) {
    throw rejection(
      `${folder} contains no data for ${missing}. Check the names against its ${INDEX_FILE}.`,
    );
  }
  const selected = all.filter(
    ({ tenant, pattern }) =>
      (tenants?.includes(tenant) ?? true) && (patterns?.includes(pattern) ?? true),
  );
  const files = selectStore(selected, backup).filter(
    ({ records, idempotency }) => records > 0 || idempotency?.records || isReplacing,
  );
  for (const { file, sha256 } of files.flatMap((listed) => listChecksums(folder, listed))) {
    if (await hasExportedLines(file, sha256)) continue;
    throw rejection(
      `${file} is missing or has changed since the export. Use an intact copy of the backup.`,
    );
  }
  return { ...index, files };
}

function selectStore(files: IndexedFile[], { file: folder, store, tenants }: BackupOptions) {
  if (store === undefined) return files;
  const matches = files.filter((file) => file.store === store);
  if (matches.length === 0) {
    const owners = tenants === null ? "" : ` of ${tenants.join(", ")}`;
    const names = formatStoreNames([...new Set(files.map((file) => file.store))]);
    throw rejection(
      `${folder} contains no store ${displayName(store)}${owners}. Its stores${owners}: ${names || "none"}.`,
    );
  }
  if (matches.length > 1 && tenants === null) {
    const owners = matches.map(({ tenant }) => tenant).join(", ");
    throw rejection(
      `${folder} has a store ${displayName(store)} in several tenants: ${owners}. Choose one with --tenant.`,
    );
  }
  return matches;
}

function readIndex(folder: string): BackupIndex {
  const file = join(folder, INDEX_FILE);
  assertHasIndex(folder);
  const json = parseJson(readTextFile(file));
  const advice = "Correct it, or use an intact copy of the backup.";
  if (json.kind !== "json") throw rejection(`${file} ${json.fault}. ${advice}`);
  if (Number(asRecord(json.value)["format"]) > BackupIndex.shape.format.value) {
    throw rejection(`${file} has the format of a newer version. Upgrade the package.`);
  }
  const { data, error } = BackupIndex.safeParse(json.value);
  if (data !== undefined) return data;
  const field = z.core.toDotPath(error.issues[0]?.path ?? []) || "format";
  throw rejection(`In ${file}, ${field} is missing or invalid. ${advice}`);
}

/** Other errors, such as a missing permission, are reported when the index is read. */
function assertHasIndex(folder: string): void {
  try {
    statSync(join(folder, INDEX_FILE));
  } catch (error) {
    const { code } = asRecord(error);
    if (code === "ENOTDIR") {
      throw rejection(
        `${folder} is a file or a pipe, but --all needs a backup's folder. Unpack an archive first, or import a single file without --all.`,
      );
    }
    if (code !== "ENOENT") return;
    throw new Error(
      statSync(folder, { throwIfNoEntry: false })
        ? `${folder} is not a complete backup: it lacks ${INDEX_FILE}, which export --all writes last. Check the path, or export again.`
        : `The folder ${folder} does not exist. Check the path.`,
    );
  }
}
