/**
 * @module
 * Lists the boards of a tenant. There is no index of boards, so each page scans part of the store's keys.
 *
 * `COUNT` is only a hint, and Upstash reportedly ends a scan after 1,000 keys, so nothing here assumes how far a scan
 * gets. If one finds more boards than fit on a page, it is repeated with fewer keys.
 *
 * A scan that covers the whole store, or cannot get shorter, is split by name instead: the next page repeats it, and
 * continues after the last name. If the repeat ends at another cursor, it has covered other keys, so its boards are listed
 * from the start. A board that exists throughout the listing therefore appears at least once.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { NAME } from "../../shared/kernel/name-rule.ts";
import { isScanCursor, SCAN_START, scanKeys } from "../../shared/redis/scan.ts";
import {
  SCAN_REQUESTS_MAX,
  type ScanResult,
  skipEmptyPages,
} from "../http/key-value/skip-empty-pages.ts";
import type { LeaderboardContext } from "./context.ts";
import { boardKeyMatcher } from "./redis/keys.ts";

/** Number of keys that one scan asks for. Reduced if the scan finds too many boards. */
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
 * Returns a page of board names, with a null `next` on the last page. Takes one round trip, or up to
 * `SCAN_REQUESTS_MAX` while it has found no boards.
 */
export function listBoards(
  context: LeaderboardContext,
  { position, ...query }: BoardsQuery,
): Promise<ScanResult<string, ListPosition>> {
  return skipEmptyPages(
    context.attempts.deadline,
    (from: ListPosition | null) => scanBoards(context, { ...query, position: from ?? position }),
    { enough: 1, stepsMax: SCAN_REQUESTS_MAX },
  );
}

async function scanBoards(
  context: LeaderboardContext,
  { prefix, limit, position }: BoardsQuery,
): Promise<ScanResult<string, ListPosition>> {
  const { glob, parseName } = boardKeyMatcher(context.space, prefix);
  const { from, rest, keys = KEYS_PER_SCAN } = position;
  const found = await attemptRead(context.attempts, (timeoutMs) =>
    scanKeys(context.redis, { from, glob, count: keys }, { timeoutMs }),
  );
  const next = found.next ?? SCAN_START;
  const listedUpTo = rest?.next === next ? rest.after : "";
  const names = found.keys
    .flatMap((key) => parseName(key) ?? [])
    .filter((name) => name > listedUpTo)
    .sort();
  if (names.length <= limit) {
    const isSparse = listedUpTo === "" && names.length < limit / 4;
    const size = withScanSize(isSparse ? 2 * keys : keys);
    return { items: names, next: next === SCAN_START ? null : { from: next, rest: null, ...size } };
  }
  const isWholeStore = from === SCAN_START && next === SCAN_START;
  if (listedUpTo === "" && !isWholeStore && keys > KEYS_PER_SCAN_MIN) {
    const forHalfAPage = Math.floor((keys * limit) / (2 * names.length));
    const size = withScanSize(Math.max(KEYS_PER_SCAN_MIN, forHalfAPage));
    return { items: [], next: { from, rest: null, ...size } };
  }
  const items = names.slice(0, limit);
  return { items, next: { ...position, rest: { after: items.at(-1) ?? "", next } } };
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
