/**
 * @module
 * The cursor for listing boards, in one of two formats:
 *
 *     <SCAN cursor>
 *     <SCAN cursor>.<next SCAN cursor>.<last name of the page>
 *
 * The first cursor can be followed by `k` and the number of keys to scan (10 to 9999).
 */

import { NAME } from "../../../shared/kernel/name-rule.ts";
import { isScanCursor, SCAN_START } from "../../../shared/redis/scan.ts";
import type { ListPosition } from "../board-list.ts";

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
