/**
 * @module
 * Lists the boards of a tenant. There is no index of boards, so each page scans part of the store's keys.
 *
 * If a scan finds more boards than fit on a page, the next page repeats the scan and continues after the last name. The
 * repeated scan is twice as long, so that it covers the same range even if keys were added. A board that exists
 * throughout the listing therefore appears on at least one page, and occasionally on two.
 *
 * In a large store with thousands of boards, one scan would find enough boards for many pages. The following pages then
 * scan only about enough keys to fill half a page, so that the same boards are not scanned again for every page.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { NAME } from "../../shared/kernel/name-rule.ts";
import { isScanCursor, SCAN_START, scanKeys } from "../../shared/redis/scan.ts";
import { type ScanResult, skipEmptyPages } from "../http/key-value/skip-empty-pages.ts";
import type { LeaderboardContext } from "./context.ts";
import { boardKeyMatcher } from "./redis/keys.ts";

/** Number of keys that are scanned for one page. Reduced if the scan finds too many boards. */
export const KEYS_PER_SCAN = 10_000;
const KEYS_PER_SCAN_MIN = 10;

/** The position at which a page begins. */
export interface ListPosition {
  /** The `SCAN` cursor. */
  readonly from: string;
  /**
   * Set if the boards found at this cursor did not all fit on the previous page. `after` is the last name on that page,
   * and `next` is the cursor that its scan returned.
   */
  readonly rest: { readonly after: string; readonly next: string } | null;
  /** Number of keys to scan. Default: `KEYS_PER_SCAN`. */
  readonly keys?: number;
}

export interface BoardsQuery {
  readonly prefix: string;
  readonly limit: number;
  readonly position: ListPosition;
}

/**
 * Returns a page of board names, with a null `next` on the last page. Takes one round trip, or more if a scan finds no
 * boards.
 */
export function listBoards(
  context: LeaderboardContext,
  { position, ...query }: BoardsQuery,
): Promise<ScanResult<string, ListPosition>> {
  return skipEmptyPages(context.attempts.deadline, (from: ListPosition | null) =>
    scanBoards(context, { ...query, position: from ?? position }),
  );
}

async function scanBoards(
  context: LeaderboardContext,
  { prefix, limit, position }: BoardsQuery,
): Promise<ScanResult<string, ListPosition>> {
  const { glob, parseName } = boardKeyMatcher(context.space, prefix);
  const { from, rest, keys = KEYS_PER_SCAN } = position;
  const count = rest === null ? keys : 2 * keys;
  const found = await attemptRead(context.attempts, (timeoutMs) =>
    scanKeys(context.redis, { from, glob, count }, { timeoutMs }),
  );
  const names = found.keys
    .flatMap((key) => parseName(key) ?? [])
    .filter((name) => name > (rest?.after ?? ""))
    .sort();
  const next = nextPosition(position, { limit, names, next: found.next ?? SCAN_START });
  return { items: names.slice(0, limit), next };
}

interface NameScan {
  readonly limit: number;
  /** All names that the scan found, sorted. */
  readonly names: readonly string[];
  /** The cursor that the scan returned. */
  readonly next: string;
}

/** Computes the position of the next page, or null if this scan was the last. */
function nextPosition(
  { from, rest, keys = KEYS_PER_SCAN }: ListPosition,
  { limit, names, next }: NameScan,
): ListPosition | null {
  const after = names[limit - 1];
  if (after !== undefined && names.length > limit) {
    const isWholeStore = from === SCAN_START && next === SCAN_START;
    const reducedKeys = Math.floor((keys * limit) / (2 * names.length));
    const hasTooManyMatches = names.length > 2 * limit && reducedKeys >= KEYS_PER_SCAN_MIN;
    if (rest === null && hasTooManyMatches && !isWholeStore)
      return { from, rest: null, keys: reducedKeys };
    return { from, rest: { after, next: rest?.next ?? next }, ...withScanSize(keys) };
  }
  const nextCursor = rest?.next ?? next;
  if (nextCursor === SCAN_START) return null;
  const isSparse = rest === null && names.length < limit / 4;
  return { from: nextCursor, rest: null, ...withScanSize(isSparse ? 2 * keys : keys) };
}

function withScanSize(keys: number): Pick<ListPosition, "keys"> {
  return keys < KEYS_PER_SCAN ? { keys } : {};
}

/**
 * The cursor for listing boards, in one of two formats:
 *
 *     <SCAN cursor>
 *     <SCAN cursor>.<next SCAN cursor>.<last name of the page>
 *
 * The first cursor can be followed by `k` and the number of keys to scan (10 to 9999).
 */
const CURSOR = /^(\d{1,20})(?:k([1-9]\d{1,3}))?(?:\.(\d{1,20})\.(.+))?$/;

export function encodePosition({ from, rest, keys }: ListPosition): string {
  const scan = keys === undefined ? from : `${from}k${keys}`;
  return rest === null ? scan : `${scan}.${rest.next}.${rest.after}`;
}

/** An empty string means the first page. Returns null for text that `encodePosition` cannot have produced. */
export function decodePosition(text: string): ListPosition | null {
  if (text === "") return { from: SCAN_START, rest: null };
  const [, from, keys, next, after] = CURSOR.exec(text) ?? [];
  if (from === undefined || !isScanCursor(from)) return null;
  const scan = { from, ...(keys === undefined ? {} : { keys: Number(keys) }) };
  if (next === undefined || after === undefined) return { ...scan, rest: null };
  return isScanCursor(next) && NAME.test(after) ? { ...scan, rest: { after, next } } : null;
}
