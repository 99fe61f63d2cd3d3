/**
 * @module
 * A listing skips deleted, expired and non-matching keys, so one scan of a store may find nothing although more entries
 * follow. The listing then keeps scanning, because callers mistake an empty page for the end.
 *
 * An empty page is returned before the end only if nothing was found by the time the deadline is near. Its cursor
 * records the progress, so the next request resumes from there.
 */
import type { Deadline } from "../../../shared/kernel/deadline.ts";

/** The API documentation of a page, for lists that use `skipEmptyPages`. */
export const PAGE_END_DESCRIPTION =
  "`cursor` is null on the last page. An earlier page is empty only if the deadline passed before anything was found: send its `cursor` to continue";

/** The API documentation of a page, for lists that use `scanPage`. */
export const SCAN_PAGE_DESCRIPTION =
  "One page, in no particular order. An entry can appear on two pages. A page covers a bounded part of the store and may be empty: continue until `cursor` is null";

/**
 * The maximum number of store requests for one page. The Workers Free plan allows 50 subrequests per invocation, and
 * the rest are left for retries and for the app.
 */
export const SCAN_REQUESTS_MAX = 30;

/** The target size of a scanned page. The page ends after the step that reaches this many items. */
const SCAN_PAGE_ITEMS = 100;

/** The fraction of the remaining time that is reserved for the last scan and the response. */
const RESERVED_FRACTION = 1 / 4;

export interface ScanResult<Item, Cursor> {
  readonly items: readonly Item[];
  /** The cursor for the next scan, or null at the end of the list. */
  readonly next: Cursor | null;
}

interface PageBounds {
  readonly enough: number;
  readonly stepsMax: number;
}

/** Scans successive parts of a list until it has `enough` items, the list ends, or it runs out of time or steps. */
export async function skipEmptyPages<Item, Cursor, Result extends ScanResult<Item, Cursor>>(
  deadline: Deadline,
  scan: (from: Cursor | null) => Promise<Result>,
  { enough, stepsMax }: PageBounds = { enough: 1, stepsMax: Number.POSITIVE_INFINITY },
): Promise<Result> {
  const reservedMs = RESERVED_FRACTION * deadline.remainingMs();
  let page = await scan(null);
  for (let steps = 1; steps < stepsMax && deadline.remainingMs() > reservedMs; steps += 1) {
    if (page.items.length >= enough || page.next === null) break;
    try {
      const followUp = await scan(page.next);
      page = { ...followUp, items: [...page.items, ...followUp.items] };
    } catch {
      // Return what was found so far. The next request starts with this scan, and reports the error if it recurs.
      break;
    }
  }
  return page;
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
  return skipEmptyPages(deadline, step, { enough: SCAN_PAGE_ITEMS, stepsMax });
}

/** The minimum number of keys that a follow-up scan fetches, however few items the caller requested. */
const FOLLOW_UP_NAMES_MIN = 1_000;
/**
 * The most bytes of values that a follow-up scan reads. Most of the keys in the index are probably deleted, and the
 * caller may need only one item.
 */
const FOLLOW_UP_BYTES_MAX = 256 * 1_024;

export interface NamesQuery {
  /** The key after which to start, or null to start at the beginning. */
  readonly after: string | null;
  readonly limit: number;
  /** The scan stops once its values total this many bytes. With 0, it reads no values. */
  readonly valueBytes: number;
}

/** Like `skipEmptyPages`, for lists that take keys from an index and then read the values of those that still exist. */
export async function listLiveKeys<Item extends { readonly key: string }>(
  deadline: Deadline,
  query: NamesQuery,
  scan: (names: NamesQuery) => Promise<ScanResult<Item, string>>,
): Promise<ScanResult<Item, string>> {
  const { limit, valueBytes } = query;
  const followUp = {
    limit: Math.max(limit, FOLLOW_UP_NAMES_MIN),
    valueBytes: Math.min(valueBytes, FOLLOW_UP_BYTES_MAX),
  };
  const page = await skipEmptyPages(deadline, (after: string | null) =>
    scan(after === null ? query : { ...followUp, after }),
  );
  const items = page.items.slice(0, limit);
  return {
    items,
    next: items.length < page.items.length ? (items.at(-1)?.key ?? null) : page.next,
  };
}
