/**
 * @module
 * Compares the index of timers with the keys' entries, a page at a time, while writes go on. `verify` reports the
 * differences, and a rebuild corrects them.
 */
import { Corrupt, type CorruptLocation } from "../corruption.ts";
import type { StoreRows } from "../rows/store-rows.ts";
import { type ScanDeps, scan } from "../scan.ts";
import type { StoreState } from "../store-state.ts";
import { textOfKey } from "../table/byte-key.ts";
import { isLive, Lost } from "../table/entry.ts";
import type { VerifyResult } from "../verify.ts";
import { indexedTimer, type TimerChange } from "./timer-rows.ts";

const PAGE_KEYS = 1_000;
const PAGE_BYTES = 1_024 * 1_024;
/** How many pages a call of `verify` checks. It ends early once it has found a page's worth of differences. */
const VERIFY_PAGES = 20;

/** Begins a cursor of `verify`, and is followed by the last key that was checked. */
export const TIMERS_CURSOR = "timers ";

export interface IndexCheckDeps extends Omit<ScanDeps, "onGarbage"> {
  readonly state: StoreState;
  readonly rows: StoreRows;
  readonly onTimers?: (changes: readonly TimerChange[]) => void;
}

/** Checks the next part of the index. It ends at a damaged key, which the check of the tables reports. */
export async function verifyTimers(deps: IndexCheckDeps, cursor: string): Promise<VerifyResult> {
  const corrupt: CorruptLocation[] = [];
  const report = (changes: readonly TimerChange[]) => {
    for (const { key } of changes) {
      const detail = `the index of timers is wrong about ${textOfKey(key)}; nothing is lost, and POST …/compact rebuilds it`;
      corrupt.push({ table: "timers", block: null, detail });
    }
  };
  let after: string | null = cursor.slice(TIMERS_CURSOR.length);
  for (let pages = 0; pages < VERIFY_PAGES && corrupt.length < PAGE_KEYS; pages += 1) {
    after = await comparePage(deps, after, report);
    if (after === null) return { blocks: 0, corrupt, after };
  }
  return { blocks: 0, corrupt, after: TIMERS_CURSOR + after };
}

/**
 * Does one step of a planned rebuild. It ends at a damaged key, whose only timer is in the
 * index. The compaction that drops the damage plans another rebuild.
 */
export async function rebuildTimers(deps: IndexCheckDeps): Promise<void> {
  const { rows, onTimers } = deps;
  const { timersRebuiltTo: before } = rows.metadata;
  if (before === undefined) return;
  const after = await comparePage(deps, before, (changes) => {
    rows.timers.keep(changes);
    onTimers?.(changes);
  });
  // Another rebuild may have been planned meanwhile, which starts over.
  if (rows.metadata.timersRebuiltTo === before)
    rows.updateMetadata({ timersRebuiltTo: after ?? undefined });
}

/**
 * Returns the last key that it has compared, or null at the end.
 *
 * @param onDifferences gets the changes that correct the index, before any write can outdate them
 */
async function comparePage(
  deps: IndexCheckDeps,
  after: string,
  onDifferences: (changes: readonly TimerChange[]) => void,
): Promise<string | null> {
  const { state, rows, expiry } = deps;
  const { generation } = state;
  const from = after === "" ? "" : `${after}\0`;
  const range = { from, end: null, entriesMax: PAGE_KEYS, bytesMax: PAGE_BYTES, hasValues: false };
  const page = await scan(state, range, { ...deps, onGarbage() {} }).catch((error: unknown) => {
    if (error instanceof Corrupt) return null;
    throw error;
  });
  if (page === null) return null;
  // Writes since the scan began are in the memtables, unless a flush has taken them.
  if (state.generation !== generation) return after;
  const indexed = rows.timers.from(from, PAGE_KEYS);
  const lastIndexed = indexed.length < PAGE_KEYS ? null : (indexed.at(-1)?.key ?? null);
  const [last = null] = [page.after, lastIndexed].filter((key) => key !== null).sort();
  const entries = new Map(page.entries.map((entry) => [entry.key, entry]));
  const rowsByKey = new Map(indexed.map((row) => [row.key, row]));
  const nowMs = expiry.nowMs();
  const changes: TimerChange[] = [];
  for (const key of new Set([...entries.keys(), ...rowsByKey.keys()])) {
    const entry = state.inMemory(key) ?? entries.get(key);
    if ((last !== null && key > last) || entry?.content instanceof Lost) continue;
    const row = rowsByKey.get(key) ?? null;
    const content = entry && isLive(entry, nowMs) ? entry.content : null;
    const timer = indexedTimer(key, content, row?.isIntact ? row : null);
    const hasExpired = timer === null && row?.isIntact && row.untilMs <= nowMs;
    if (timer !== row && !hasExpired) changes.push({ key, timer });
  }
  onDifferences(changes);
  return last;
}
