/**
 * @module
 * Backs up and restores a store's idempotency records, by which it recognizes a resent batch or increment. They go into a
 * file beside the store's keys.
 *
 * Invariant: a store has the record of a write exactly if its keys have the effect of that write. So records are restored
 * before the keys, because a resend in between would count twice. And a live record is removed only if the effect of its
 * write is known to be gone. A merge with live keys removes none, and may therefore ignore a resend, but never repeats one.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import * as z from "zod";
import { type BackupOptions, getFilePath, type IndexedFile, type Source } from "./backup-folder.ts";
import { exportFile } from "./export-file.ts";
import { importFile } from "./import-file.ts";
import type { PatternAdapter } from "./pattern-adapter.ts";
import { parseRecord } from "./patterns/key-record.ts";
import { splitBySize } from "./patterns/split-by-size.ts";
import { SnapshotLostError } from "./patterns/store-pages.ts";
import { toFailure } from "./patterns/store-run.ts";
import { hasKeys } from "./patterns/stores.ts";
import { readLines } from "./read-lines.ts";
import { hash52 } from "./resume-check.ts";
import type { TargetClient } from "./target-client.ts";

/** The most that a request takes. */
const RECORDS_PER_REQUEST = 1_000;
/** Allows for the time that a listing takes, and for a clock that is behind the store's. */
const EXPIRY_MARGIN_MS = 5 * 60_000;
const REQUEST_SIZE = { bytesMax: 400_000 };

const IdempotencyRecord = z.object({
  id: z.string(),
  fingerprint: z.string(),
  result: z.string(),
  counters: z.string().optional(),
  untilMs: z.int(),
});
type IdempotencyRecord = z.infer<typeof IdempotencyRecord>;

const UNFINISHED_IMPORT = "Its import was unfinished during the export, so it may lack keys.";

const NO_RECORDS_NOTICE =
  "This backup is from before 0.17.0, and lacks the idempotency keys of its stores. A batch that it contains can be applied again if it is resent within its day. To replay a batch that --replace has undone, give it a new key.";

/** Returns a notice if any of these files is a store whose records were not exported. */
export const missingRecordsNotice = (files: readonly IndexedFile[]): string[] =>
  files.some(({ pattern, idempotency }) => pattern === "bloom-sstable" && !idempotency)
    ? [NO_RECORDS_NOTICE]
    : [];

const getRecordsPath = (source: Source): string =>
  getFilePath(source).replace(/\.jsonl$/, ".idempotency.jsonl");

/** Returns the files that an entry of the index stands for: its own, and that of its idempotency records. */
export function listChecksums(folder: string, entry: IndexedFile) {
  const { sha256, idempotency } = entry;
  const own = { file: join(folder, getFilePath(entry)), sha256 };
  if (!idempotency?.records) return [own];
  return [own, { file: join(folder, getRecordsPath(entry)), sha256: idempotency.sha256 }];
}

/**
 * Exports the records of a snapshot, and returns what the index says about them, or null if the signal has aborted. A store
 * without records gets no file.
 *
 * @throws ServiceFailed
 */
export async function exportRecords(
  backup: BackupOptions,
  source: Source,
  snapshot: string,
): Promise<Pick<IndexedFile, "idempotency" | "gaps"> | null> {
  const file = join(backup.file, getRecordsPath(source));
  rmSync(file, { force: true });
  const options = { ...backup, file, repeat: "restart", onProgress() {} } as const;
  const done = await exportFile(options, () => createAdapter(backup, source, snapshot));
  if (!done.isComplete) return null;
  if (done.records === 0) rmSync(file);
  return { idempotency: { records: done.records, sha256: done.sha256 }, gaps: done.gaps };
}

interface RemoveOptions {
  /** A snapshot in which the store's keys equal the backup. Default: records are removed only if the store has no keys. */
  readonly equalIn?: string | undefined;
  /** The versions of the batches that have just cleared the store. Their records keep late copies from deleting again. */
  readonly clearedBy?: ReadonlySet<string>;
}

/**
 * Removes the live records that the backup lacks, unless it is from before 0.17.0. Call it before `addRecords`. Returns
 * false, and changes nothing, if the store has keys, because the records of undone writes then look like those of live ones.
 *
 * @throws ServiceFailed
 */
export async function removeUndoneRecords(
  backup: BackupOptions,
  source: IndexedFile,
  options: RemoveOptions = {},
): Promise<boolean> {
  if (source.idempotency === undefined || backup.signal.aborted) return true;
  // Without keys to restore, an empty store is no sign of a loss.
  if (!backup.isReplacing && !(await hasUnexpiredKeys(backup, source))) return true;
  return await removeUndone(backup, source, options);
}

/**
 * Call this before the store's keys are written. It stops early if the signal aborts.
 *
 * @throws ServiceFailed, or an Error with a user-facing message
 */
export async function addRecords(backup: BackupOptions, source: IndexedFile): Promise<void> {
  if (!source.idempotency?.records || backup.signal.aborted) return;
  const file = join(backup.file, getRecordsPath(source));
  await importFile({ ...backup, file, copy: null, onProgress() {} }, createAdapter(backup, source));
}

/** Whether the store has all of the backup's records that are not about to expire. @throws ServiceFailed */
export async function hasRecords(backup: BackupOptions, source: IndexedFile): Promise<boolean> {
  const missing = new Set<string>();
  for await (const line of readRecordLines(backup, source)) {
    const { id, untilMs } = IdempotencyRecord.parse(JSON.parse(line));
    if (untilMs > Date.now() + EXPIRY_MARGIN_MS) missing.add(id);
  }
  const client = backup.clientOf(source.tenant);
  for (let cursor: string | null = ""; cursor !== null && missing.size > 0;) {
    const page = await listRecords(client, source.store, { cursor, snapshot: undefined });
    for (const { id } of page.records) missing.delete(id);
    cursor = page.cursor;
  }
  return missing.size === 0;
}

export async function hasUnexpiredKeys(backup: BackupOptions, source: Source): Promise<boolean> {
  for await (const line of readLines(join(backup.file, getFilePath(source)))) {
    if (line.trim() === "") continue;
    const record = parseRecord(JSON.parse(line));
    if (typeof record === "string" || (record.expiresAtMs ?? Infinity) > Date.now()) return true;
  }
  return false;
}

function createAdapter(
  backup: BackupOptions,
  source: Source,
  snapshot?: string,
): PatternAdapter<IdempotencyRecord> {
  const client = backup.clientOf(source.tenant);
  return {
    recordsPerStep: RECORDS_PER_REQUEST,
    async read(cursor) {
      const page = await listRecords(client, source.store, { cursor, snapshot });
      const gap = page.isImporting && cursor === "" && { gap: UNFINISHED_IMPORT };
      return { lines: page.records.map(toLine), next: page.cursor, ...gap };
    },
    parse: (json) => IdempotencyRecord.safeParse(json).data ?? "the line is not a valid record",
    async write(lines) {
      const records = lines.map(({ entry }) => entry);
      const limits = { ...REQUEST_SIZE, client };
      for (const add of splitBySize(records, (record) => toLine(record).length, limits))
        await change(backup, source, { add: [...add] });
      return 0;
    },
  };
}

async function removeUndone(
  backup: BackupOptions,
  source: IndexedFile,
  { equalIn, clearedBy }: RemoveOptions,
): Promise<boolean> {
  const client = backup.clientOf(source.tenant);
  let page = await listRecords(client, source.store, { cursor: "", snapshot: equalIn });
  if (page.records.length === 0 && page.cursor === null) return true;
  // The first page has fixed the snapshot. If the store is empty after that, all writes in the snapshot are gone.
  if (equalIn === undefined && (await hasKeys(client, source.store))) return false;
  const saved = new Set<number>();
  for await (const line of readRecordLines(backup, source)) saved.add(hash52(line));
  // A signal does not stop this, because after a live write a later run could not tell what to remove.
  for (;;) {
    const remove = page.records
      .filter((record) => !saved.has(hash52(toLine(record))) && !clearedBy?.has(record.result))
      .map(({ id, untilMs }) => ({ id, untilMs }));
    if (remove.length > 0) await change(backup, source, { remove });
    if (page.cursor === null) return true;
    page = await listRecords(client, source.store, {
      cursor: page.cursor,
      snapshot: page.snapshot,
    });
  }
}

const toLine = ({ id, fingerprint, result, counters, untilMs }: IdempotencyRecord) =>
  JSON.stringify({ id, fingerprint, result, counters, untilMs });

async function* readRecordLines(backup: BackupOptions, source: IndexedFile) {
  if (source.idempotency?.records) yield* readLines(join(backup.file, getRecordsPath(source)));
}

async function listRecords(
  client: TargetClient,
  store: string,
  query: { readonly cursor: string; readonly snapshot: string | undefined },
) {
  const { cursor, snapshot } = query;
  const { data, error } = await client.request(
    "GET /bloom-sstable/stores/{store}/idempotency-records",
    { path: { store }, query: { cursor, ...(snapshot !== undefined && { snapshot }) } },
  );
  if (error?.code === "bad_cursor") throw new SnapshotLostError(error.detail);
  if (data === undefined) throw toFailure(error);
  return data;
}

async function change(
  { clientOf }: BackupOptions,
  { tenant, store }: Source,
  body: { add: IdempotencyRecord[] } | { remove: Pick<IdempotencyRecord, "id" | "untilMs">[] },
): Promise<void> {
  const { error } = await clientOf(tenant).request(
    "POST /bloom-sstable/stores/{store}/idempotency-records",
    { path: { store }, body },
  );
  if (error !== undefined) throw toFailure(error);
}
