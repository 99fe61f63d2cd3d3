/**
 * @module
 * Restores one store from a backup.
 *
 * Invariant: a plain import writes keys and idempotency records only into a store that the target has never had, an empty
 * one that the operator has named, or one whose marker says that it began that way with this file. Neither an empty store
 * nor equal values say what has happened: a store can be emptied on purpose, and two payments can be of one amount.
 */
import { hash } from "node:crypto";
import { join } from "node:path";
import { KEPT_KEYS_MAX } from "../../../shared/protocols/records/store-import.ts";
import { sequenceAt } from "../../../shared/protocols/records/store-sequence.ts";
import { type BackupOptions, formatSource, getFilePath } from "./backup-folder.ts";
import { type Comparison, compareTarget } from "./compare-target.ts";
import { ServiceFailed } from "./pattern-adapter.ts";
import { createKeyValueAdapter } from "./patterns/key-values.ts";
import { snapshotVersion } from "./patterns/store-repair.ts";
import { type EarlierImport, StoreRun } from "./patterns/store-run.ts";
import { clearStore, hasKeys } from "./patterns/stores.ts";
import { restoreMarker } from "./restore-marker.ts";
import {
  type BackupFile,
  describeKept,
  type RestoreReport,
  type SkipReason,
  writeRecords,
} from "./restore-steps.ts";
import { addRecords, hasRecords, hasUnexpiredKeys, removeUndoneRecords } from "./store-records.ts";

interface Restore {
  readonly backup: BackupOptions;
  readonly source: BackupFile;
  readonly report: RestoreReport;
  readonly run: StoreRun;
}

const WRITTEN_MEANWHILE =
  "It was written to during the restore, so it differs from the backup. Pause its writers.";

/** Restores a store, and adds the result to the report. If the signal aborts, the store's import stays unfinished. */
export async function restoreStore(
  backup: BackupOptions,
  source: BackupFile,
  report: RestoreReport,
): Promise<void> {
  const mode = backup.isReplacing ? "replace" : backup.isMerging ? "merge" : "restore";
  const run = new StoreRun(backup.clientOf(source.tenant), {
    store: source.store,
    source: hash("sha256", `${source.sha256} ${source.idempotency?.sha256}`),
    mode,
  });
  try {
    await { replace, merge, restore: restoreIfLost }[mode]({ backup, source, report, run });
  } catch (error) {
    report.mayHoldTimers ||= run.mayHaveBegun;
    throw error;
  }
}

async function replace({ backup, source, report, run }: Restore): Promise<void> {
  await run.begin();
  const clearedBy = await clearStore(backup.clientOf(source.tenant), source.store, backup.signal);
  if (!(await removeUndoneRecords(backup, source, { clearedBy })))
    throw new Error(WRITTEN_MEANWHILE);
  await addRecords(backup, source);
  const kept = await writeRecords(backup, source, report, { run });
  if (kept) throw new Error(WRITTEN_MEANWHILE);
  if (kept === 0) await run.complete();
}

async function merge({ backup, source, report, run }: Restore): Promise<void> {
  const { kind, earlier } = await run.beginIfNew();
  if (kind !== "begun") {
    await run.begin();
    await removeUndoneRecords(backup, source);
  }
  await addRecords(backup, source);
  const kept = await writeRecords(backup, source, report, { run });
  if (kept === null) return;
  // Before the timers resume, whose handlers change keys. After a failure, they resume all the same.
  const isRewritten = (key: string, version: number, line: number) =>
    run.keptKeys.has(key) &&
    !(earlier?.source === run.source && wrote(earlier, key, version, line));
  const current = await (kept === 0
    ? Promise.resolve("empty" as const)
    : compare(backup, source, isRewritten)
  ).finally(() => run.complete());
  if (current === "damaged")
    backup.log(`${formatSource(source)}: The kept keys cannot be listed, because it has damage.`);
  const names = typeof current === "string" ? [] : current.different.map(({ name }) => name);
  const sentence = describeKept(
    backup,
    source,
    names,
    "was written since the backup, or differs from it",
  );
  if (sentence !== null) backup.log(sentence);
}

/** Whether an earlier run has written the key, so that its live value is, or builds on, that of the backup. */
function wrote(earlier: EarlierImport, key: string, version: number, line: number): boolean {
  const { startedAtMs, updatedAtMs, isComplete, lines, keptKeys } = earlier;
  if (keptKeys.length >= KEPT_KEYS_MAX || keptKeys.includes(key)) return false;
  const isDuring =
    version >= sequenceAt(startedAtMs, 0) && version < sequenceAt(updatedAtMs + 1, 0);
  return isDuring && (isComplete || line <= lines);
}

async function restoreIfLost(restore: Restore): Promise<void> {
  const { backup, source, report, run } = restore;
  const { kind, earlier = null } = await run.beginIfNew();
  if (kind === "begun") return await fill(restore, null);
  const skip = (reason: SkipReason) => void report.skipped.push({ file: source, reason });
  const isNamed = backup.store !== undefined;
  const own = earlier?.source === run.source ? earlier : null;
  if (!isNamed && own?.isComplete && restoreMarker(backup, source).read() !== null) {
    // This command is being repeated, and the store has been in ordinary use since it was restored.
    report.counts.kept += source.records;
    return reportRaced(restore, own.keptKeys, own.keptKeys.length >= KEPT_KEYS_MAX);
  }
  const isEmpty =
    kind === "erased" || !(await hasKeys(backup.clientOf(source.tenant), source.store));
  if (isEmpty && isNamed) {
    // First, because once the import has begun, a later run no longer removes any.
    if (!(await removeUndoneRecords(backup, source))) return skip("in use");
    if (backup.signal.aborted) return;
    await run.begin();
    return await fill(restore, null);
  }
  // If all the keys that an interrupted run has written are gone, the store has been emptied since.
  if (own?.mode === "restore" && !own.isComplete && !(isEmpty && own.lines > 0)) {
    await run.begin(own);
    return await fill(restore, own);
  }
  const reason = kind === "erased" ? kind : await findSkipReason(restore, earlier, isEmpty);
  if (reason === null) report.counts.kept += source.records;
  else skip(reason);
}

/** Returns null if the store needs no restore, because it still has everything that the backup has. */
async function findSkipReason(
  { backup, source, run }: Restore,
  earlier: EarlierImport | null,
  isEmpty: boolean,
): Promise<SkipReason | null> {
  const own = earlier?.source === run.source ? earlier : null;
  if (earlier?.isComplete === false && !(isEmpty && own?.mode === "restore")) return "other import";
  if (isEmpty) {
    const lacksData =
      (await hasUnexpiredKeys(backup, source)) || !(await hasRecords(backup, source));
    return lacksData || own?.isComplete === false ? "emptied" : null;
  }
  const isRewritten = (key: string, version: number, line: number) =>
    own === null || !wrote(own, key, version, line);
  const current = await compare(backup, source, isRewritten);
  const hasAllKeys =
    typeof current !== "string" &&
    current.firstMissingLine === Infinity &&
    current.different.length === 0;
  if (hasAllKeys && (await hasRecords(backup, source))) return null;
  return own === null ? "in use" : "changed";
}

/** Writes what the earlier run has not. Writing a line again could bring back a key that has been deleted since. */
async function fill(restore: Restore, earlier: EarlierImport | null): Promise<void> {
  const { backup, source, report, run } = restore;
  const doneLines = earlier?.lines ?? 0;
  if (doneLines === 0) await addRecords(backup, source);
  if ((await writeRecords(backup, source, report, { run, doneLines })) === null) return;
  restoreMarker(backup, source).write({ lines: Infinity, cleanLines: 0 });
  await run.complete();
  reportRaced(restore, [...run.racedKeys], (earlier?.keptKeys.length ?? 0) >= KEPT_KEYS_MAX);
}

/** @param mayLackKeys whether an earlier run may have kept more keys than its marker could hold */
function reportRaced(
  { backup, source, report }: Restore,
  keys: readonly string[],
  mayLackKeys: boolean,
) {
  const sentence = describeKept(backup, source, keys, "was written during the restore");
  const more = mayLackKeys ? " An earlier run may have kept more, which --merge lists." : "";
  if (sentence !== null) report.gaps.push(`${sentence} Reconcile them with the backup.${more}`);
}

/** @param isRewritten whether an equal value that is newer than the backup counts as different */
async function compare(
  backup: BackupOptions,
  source: BackupFile,
  isRewritten: (key: string, version: number, line: number) => boolean,
): Promise<Comparison | "empty" | "damaged"> {
  const snapshot = Number(snapshotVersion(source));
  const newer = new Map<string, number>();
  const adapter = createKeyValueAdapter(backup.clientOf(source.tenant), {
    pattern: "bloom-sstable",
    store: source.store,
    prefix: "",
    onListed({ key, version }) {
      if (Number(version) > snapshot) newer.set(key, Number(version));
    },
  });
  const isDifferent = (key: string, line: number) => {
    const version = newer.get(key);
    return version !== undefined && isRewritten(key, version, line);
  };
  const file = join(backup.file, getFilePath(source));
  try {
    return await compareTarget({ file, signal: backup.signal, isDifferent }, adapter);
  } catch (error) {
    if (error instanceof ServiceFailed && error.code === "corrupt") return "damaged";
    throw error;
  }
}
