import { type EntrySize, entrySize, withHiddenBytes } from "../compaction/garbage.ts";
import { withFlushedTable } from "../compaction/levels.ts";
import type { Pause } from "../compaction/pacing.ts";
import type { Expiry } from "../expiry.ts";
import type { StoreRows } from "../rows/store-rows.ts";
import type { SizeSettings } from "../size-settings.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import type { FrozenMemtable, StoreState } from "../store-state.ts";
import { ALL_KEYS } from "../table/byte-key.ts";
import { withoutExpired } from "../table/entry.ts";
import { TableWriter } from "../table/table.ts";
import type { Committer } from "./committer.ts";
import type { RecordedResults } from "./recorded-results.ts";

/** Number of entries that a flush writes in one slice (see `pacing.ts`). */
const ENTRIES_PER_SLICE = 1_000;

export interface FlushDeps {
  readonly state: StoreState;
  readonly rows: StoreRows;
  readonly committer: Committer;
  readonly results: RecordedResults;
  readonly expiry: Expiry;
  readonly storage: TableStorage;
  readonly settings: SizeSettings;
  readonly pause: Pause;
  readonly newId: () => string;
}

/** Writes a memtable to a level 0 table, and deletes the memtable's log rows. */
export async function flush({ memtable, through }: FrozenMemtable, deps: FlushDeps): Promise<void> {
  const { state, rows, committer, results, expiry, storage, settings, pause, newId } = deps;
  const writer = new TableWriter({ ...settings, tableBytes: memtable.bytes });
  const nowMs = expiry.nowMs();
  const entries = memtable.list(ALL_KEYS, { liveMax: Number.POSITIVE_INFINITY, nowMs });
  const sizes: EntrySize[] = [];
  for (const [index, memtableEntry] of entries.entries()) {
    const entry = withoutExpired(memtableEntry, nowMs);
    writer.add(entry.key, entry);
    sizes.push(entrySize(entry));
    if (index % ENTRIES_PER_SLICE === ENTRIES_PER_SLICE - 1) await pause();
  }
  const table = writer.finish(newId());
  await storage.write(table.meta.id, table.bytes);
  const meta = await withHiddenBytes(table.meta, sizes, {
    older: state.levels,
    reader: state.reader,
  });
  const checkpoint = await rows.ops.copy(results.remembered(), pause);
  const { userBytes, loggedBytes } = committer.takeBytes();
  const { metadata } = rows;
  rows.flushed(meta, through, checkpoint, {
    userBytes: metadata.userBytes + userBytes,
    storedBytes: metadata.storedBytes + loggedBytes + meta.sizeBytes,
  });
  state.flushed(withFlushedTable(state.levels, meta));
}
