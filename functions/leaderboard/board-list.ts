/**
 * @module
 * Lists the boards of a tenant. The store has no index of them, so each page scans part of its keys.
 *
 * A scan that finds more boards than fit on a page is repeated for the next page, which continues after the last name.
 * It is then twice as long, so that it reaches as far as before although keys were added. So a board that exists
 * throughout appears on some page, and occasionally on two.
 *
 * In a large store with thousands of boards one scan would find enough for many pages. There the next pages scan fewer
 * keys, about as many as fill half a page, so that each board is looked up once and not again for every page.
 */
import { attemptRead } from "../../shared/kernel/attempts.ts";
import { SCAN_START, scanKeys } from "../../shared/redis/scan.ts";
import { type ScanResult, skipEmptyPages } from "../http/key-value/skip-empty-pages.ts";
import type { LeaderboardAccess } from "./context.ts";
import { boardNames } from "./redis/keys.ts";

/** Keys of the store that one page looks at, unless they have too many boards. */
export const KEYS_LOOKED_AT = 10_000;
const KEYS_LOOKED_AT_MIN = 10;

/** Where a page begins. */
export interface ListPosition {
  /** The store's own cursor. */
  readonly from: string;
  /** When the page before has not shown all that was found from there: its last name, and where the store went on. */
  readonly rest: { readonly after: string; readonly next: string } | null;
  /** How many keys to look at. Default: `KEYS_LOOKED_AT`. */
  readonly keys?: number;
}

export interface BoardsQuery {
  /** The beginning of each name. */
  readonly prefix: string;
  readonly limit: number;
  readonly place: ListPosition;
}

/** A page of names; `next` is null on the last one. One round trip, or more until a board is found. */
export function listBoards(
  access: LeaderboardAccess,
  { place, ...query }: BoardsQuery,
): Promise<ScanResult<string, ListPosition>> {
  return skipEmptyPages(access.attempts.deadline, (from: ListPosition | null) =>
    lookForBoards(access, { ...query, place: from ?? place }),
  );
}

async function lookForBoards(
  access: LeaderboardAccess,
  { prefix, limit, place }: BoardsQuery,
): Promise<ScanResult<string, ListPosition>> {
  const { glob, nameIn } = boardNames(access.space, prefix);
  const { from, rest, keys = KEYS_LOOKED_AT } = place;
  const count = rest === null ? keys : 2 * keys;
  const found = await attemptRead(access.attempts, (timeoutMs) =>
    scanKeys(access.redis, { from, glob, count }, { timeoutMs }),
  );
  const names = found.keys
    .flatMap((key) => nameIn(key) ?? [])
    .filter((name) => name > (rest?.after ?? ""))
    .sort();
  const next = nextPlace(place, { limit, names, next: found.next ?? SCAN_START });
  return { items: names.slice(0, limit), next };
}

interface FoundNames {
  readonly limit: number;
  /** All that was found, sorted. */
  readonly names: readonly string[];
  /** Where the store goes on. */
  readonly next: string;
}

/** Where the page after this look begins; null when it was the last one. */
function nextPlace(
  { from, rest, keys = KEYS_LOOKED_AT }: ListPosition,
  { limit, names, next }: FoundNames,
): ListPosition | null {
  const after = names[limit - 1];
  if (after !== undefined && names.length > limit) {
    const isWholeStore = from === SCAN_START && next === SCAN_START;
    const fewer = Math.floor((keys * limit) / (2 * names.length));
    const isCrowded = names.length > 2 * limit && fewer >= KEYS_LOOKED_AT_MIN;
    if (rest === null && isCrowded && !isWholeStore) return { from, rest: null, keys: fewer };
    return { from, rest: { after, next: rest?.next ?? next }, ...sized(keys) };
  }
  const onward = rest?.next ?? next;
  if (onward === SCAN_START) return null;
  const isSparse = rest === null && names.length < limit / 4;
  return { from: onward, rest: null, ...sized(isSparse ? 2 * keys : keys) };
}

function sized(keys: number): Pick<ListPosition, "keys"> {
  return keys < KEYS_LOOKED_AT ? { keys } : {};
}
