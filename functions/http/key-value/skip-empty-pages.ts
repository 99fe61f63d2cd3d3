/**
 * @module
 * A listing skips deleted, expired and non-matching keys, so one scan of a store may find nothing although entries follow. It
 * then keeps scanning, because callers mistake an empty page for the end.
 *
 * Only a list that has found nothing when its time is nearly over returns an empty page before its end. The page says how
 * far it came, so the next request goes on there.
 */
import type { Deadline } from "../../../shared/kernel/deadline.ts";

/** What the endpoints of such lists say about their pages. */
export const PAGE_END =
  "`cursor` is null on the last page. An earlier page is empty only if the deadline passed before anything was found: send its `cursor` to continue";

/** The same for lists that use `scanPage`. */
export const SCAN_PAGE =
  "One page, in no particular order. An entry can appear on two pages. A page covers a bounded part of the store and may be empty: continue until `cursor` is null";

/** The Workers Free plan allows an invocation 50 subrequests. The rest is left for retries and for the app. */
export const SCAN_REQUESTS_MAX = 30;

/** A page of a scan ends with the step that brings it to this many items. */
const SCAN_ITEMS = 100;

/** The part of the time that is kept for the last look and the reply. */
const KEPT_PART = 1 / 4;

/** What one look at a list has found. */
export interface ScanResult<Item, Cursor> {
  readonly items: readonly Item[];
  /** Where the list goes on; null at its end. */
  readonly next: Cursor | null;
}

interface PageBounds {
  readonly enough: number;
  readonly stepsMax: number;
}

/** Looks at one part of a list after the other until it has `enough` items. */
export async function skipEmptyPages<Item, Cursor, Result extends ScanResult<Item, Cursor>>(
  deadline: Deadline,
  look: (from: Cursor | null) => Promise<Result>,
  { enough, stepsMax }: PageBounds = { enough: 1, stepsMax: Number.POSITIVE_INFINITY },
): Promise<Result> {
  const keptMs = KEPT_PART * deadline.remainingMs();
  let found = await look(null);
  for (let steps = 1; steps < stepsMax && deadline.remainingMs() > keptMs; steps += 1) {
    if (found.items.length >= enough || found.next === null) break;
    try {
      const further = await look(found.next);
      found = { ...further, items: [...found.items, ...further.items] };
    } catch {
      // The next request begins with this look, and tells why it fails.
      break;
    }
  }
  return found;
}

/**
 * One page of a list that has no index and scans the whole store. Its cost grows with the store and not with the result,
 * so a page ends after `stepsMax` steps even if it is empty.
 */
export function scanPage<Item, Cursor>(
  deadline: Deadline,
  step: (from: Cursor | null) => Promise<ScanResult<Item, Cursor>>,
  stepsMax: number,
): Promise<ScanResult<Item, Cursor>> {
  return skipEmptyPages(deadline, step, { enough: SCAN_ITEMS, stepsMax });
}

/** How many names a further look takes at once, however few items the caller wants. */
const FURTHER_NAMES = 1_000;
/** How many bytes of values it reads: most of the names are probably deleted, and the caller may want one item. */
const FURTHER_BYTES = 256 * 1_024;

export interface NamesQuery {
  /** The last key before these names. Null for the first ones. */
  readonly after: string | null;
  readonly limit: number;
  /** The look ends when its values together have so many bytes. 0: it reads no values. */
  readonly valueBytes: number;
}

/** The same for lists that take names from an index, and then read what exists under them. */
export async function keysUntilFound<Item extends { readonly key: string }>(
  deadline: Deadline,
  asked: NamesQuery,
  look: (names: NamesQuery) => Promise<ScanResult<Item, string>>,
): Promise<ScanResult<Item, string>> {
  const { limit, valueBytes } = asked;
  const further = {
    limit: Math.max(limit, FURTHER_NAMES),
    valueBytes: Math.min(valueBytes, FURTHER_BYTES),
  };
  const found = await skipEmptyPages(deadline, (after: string | null) =>
    look(after === null ? asked : { ...further, after }),
  );
  const items = found.items.slice(0, limit);
  return {
    items,
    next: items.length < found.items.length ? (items.at(-1)?.key ?? null) : found.next,
  };
}
