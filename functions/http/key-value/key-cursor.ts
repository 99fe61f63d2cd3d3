/**
 * @module
 * Where the next page of a list of keys begins. Callers see opaque text:
 *
 *     order | 32 hex digits of a hash over the list and the key | key
 *
 * `list` names the list, so the cursor of another tenant, pattern or store is rejected, as is one for another sort
 * order.
 */
import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";

const HASH_CHARACTERS = 32;

/** `1`: ascending key order, or the list's only order. `2`: descending order. */
export type Order = "1" | "2";

/** Builds a cursor from the last key of the previous page. */
export function keyCursor(list: string, key: string, order: Order = "1"): string {
  return `${order}${shortHash(`${list}/${key}`)}${key}`;
}

/** Returns the key in a cursor, or null if the cursor belongs to another list. */
export function parseKeyCursor(list: string, cursor: string, order?: Order): string | null {
  const key = cursor.slice(1 + HASH_CHARACTERS);
  return keyCursor(list, key, order) === cursor ? key : null;
}

/**
 * Returns the key after which a page starts, which is null for the first page. The whole result is null if the cursor
 * belongs to another list, or its key lacks the prefix.
 */
export function parsePageStart(
  list: string,
  { cursor, prefix }: { readonly cursor: string; readonly prefix: string },
): { readonly after: string | null } | null {
  if (cursor === "") return { after: null };
  const after = parseKeyCursor(list, cursor);
  return after?.startsWith(prefix) ? { after } : null;
}
