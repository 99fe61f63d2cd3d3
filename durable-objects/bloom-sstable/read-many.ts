import { tablesFor } from "./compaction/levels.ts";
import { Corrupt, lostInLog } from "./corruption.ts";
import type { Expiry } from "./expiry.ts";
import type { StoreState } from "./store-state.ts";
import { type Entry, Lost, ownEntry, withoutValue } from "./table/entry.ts";
import type { Account } from "./write/isolate-memory.ts";

/** How many keys are looked up in tables at the same time. Each needs a block, which may be as large as its value. */
export const KEYS_AT_ONCE = 10;

export interface ReadEntry {
  readonly entry: Entry;
  /** The value did not fit into the reply, and is empty here. */
  readonly isCut: boolean;
}

export interface ReadManyParts {
  /** The maximum size of all values together. */
  readonly bytesMax: number;
  readonly account: Pick<Account, "add">;
  readonly expiry: Expiry;
}

/**
 * Reads several keys as they were at one instant, in the given order. Null where a key does not exist.
 * @throws Corrupt when one of the keys is damaged
 */
export async function readMany(
  state: StoreState,
  keys: readonly string[],
  { bytesMax, account, expiry }: ReadManyParts,
): Promise<readonly (ReadEntry | null)[]> {
  const found: (ReadEntry | null)[] = [];
  let heldBytes = 0;
  const nowMs = expiry.nowMs();
  const kept = (newest: Entry | null): ReadEntry | null => {
    const entry = expiry.existing(newest, nowMs);
    if (entry === null || entry.content === null) return null;
    if (entry.content instanceof Lost) throw new Corrupt(lostInLog(entry.sequence));
    const { length } = entry.content.value;
    if (heldBytes + length > bytesMax) return { entry: withoutValue(entry), isCut: true };
    heldBytes += length;
    account.add(length);
    return { entry: ownEntry(entry), isCut: false };
  };
  // Nothing may be awaited between these two lines: some keys would show a write that others do not show.
  const recent = keys.map((key) => state.inMemory(key));
  const { levels, reader } = state;
  const find = async (key: string, place: number) =>
    recent[place] ?? (await reader.find(tablesFor(levels, key), key));
  const read = async () => {
    for (let at = 0; at < keys.length; at += KEYS_AT_ONCE) {
      const next = keys.slice(at, at + KEYS_AT_ONCE).map((key, offset) => find(key, at + offset));
      found.push(...(await Promise.all(next)).map(kept));
    }
  };
  try {
    await state.pins.during(read);
  } finally {
    account.add(-heldBytes);
  }
  return found;
}
