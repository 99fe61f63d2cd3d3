/**
 * @module
 * The write with which a backup is restored. It is `ifAbsent`, except that it also replaces a damaged entry. That must be
 * one atomic step, or it could overwrite a write that came in between. No other conditional write may do so, because a
 * damaged key is not known to be absent.
 */
import { tablesFor } from "../compaction/levels.ts";
import { Corrupt } from "../corruption.ts";
import type { KeyLookup, StoreState } from "../store-state.ts";
import { isLive, Lost, type StoreEntry } from "../table/entry.ts";
import type { StoreRestore, StoreWrite } from "../write-types.ts";

interface RestoreDeps {
  readonly state: StoreState;
  readonly nowMs: number;
}

/**
 * Returns what to commit. A damaged key counts as absent. If the store can still read its current value, or one that is
 * newer than the backup, that value is written instead: an unreadable table makes every key in its range damaged, even
 * those it never had.
 *
 * @throws Corrupt if the table may be intact, and only this deployment cannot read it, as with the wrong R2 bucket
 */
export async function prepareRestore(
  write: StoreRestore,
  { state, nowMs }: RestoreDeps,
): Promise<{ readonly write: StoreWrite; readonly lookup: KeyLookup }> {
  const { generation } = state;
  const found = await state.pins.during(() => findReadable(write.key, state));
  const { entry, isDamaged, isCurrent } = found;
  if (!isDamaged) return { write, lookup: { entry, generation } };
  const lookup = { entry: null, generation, isDamaged };
  if (!entry?.content || !isLive(entry, nowMs)) return { write, lookup };
  if (!isCurrent && entry.sequence <= write.backupSequence) return { write, lookup };
  const { type, value, untilMs } = entry.content;
  const ttlMs = untilMs === undefined ? undefined : untilMs - nowMs;
  // Copied, because a view would keep its whole block in memory.
  return { write: { ...write, content: { type, value: value.slice(), ttlMs } }, lookup };
}

/** Finds the newest entry that can be read. It is not current if damage may hide a newer one. */
async function findReadable(key: string, state: StoreState) {
  let [isCurrent, isOnlyCached] = [true, false];
  const skipLost = (entry: StoreEntry | null) => {
    if (!(entry?.content instanceof Lost)) return entry;
    isCurrent = false;
    return entry.content.before;
  };
  let entry = skipLost(state.inMemory(key) ?? null);
  for (const table of tablesFor(state.levels, key)) {
    if (entry !== null) break;
    try {
      entry = skipLost(await state.reader.find([table], key));
      // A cache may still have the block, but `dropDamage` would drop it.
      if (entry !== null) await state.reader.verifyBlock(table, key);
    } catch (error) {
      if (!(error instanceof Corrupt) || error.fault !== "damaged") throw error;
      if (entry === null) isCurrent = false;
      else isOnlyCached = true;
    }
  }
  return { entry, isCurrent, isDamaged: isOnlyCached || !isCurrent };
}
