/**
 * @module
 * The position at which the next page of a listing starts (see `key-cursor.ts`). A legacy cursor is just the key, and
 * is valid only if the store has an entry for that key.
 */
import { keyCursor, keyIn, type Order } from "../../http/key-value/key-cursor.ts";
import type { StoreRef } from "../store-calls.ts";

export interface Cursor {
  /** The last key of the previous page. */
  readonly key: string;
  readonly isLegacy: boolean;
}

/** Identifies a listing: its store and its direction. */
export interface ListRef extends StoreRef {
  readonly isReversed: boolean;
}

export function encodeCursor(list: ListRef, key: string): string {
  return keyCursor(listName(list), key, listOrder(list));
}

/**
 * A cursor for the opposite direction is treated as a legacy cursor, and is then rejected because no store has such a
 * key.
 */
export function decodeCursor(list: ListRef, text: string): Cursor {
  const key = keyIn(listName(list), text, listOrder(list));
  return { key: key ?? text, isLegacy: key === null };
}

const listName = ({ tenant, store }: StoreRef) => `${tenant}/${store}`;
const listOrder = ({ isReversed }: ListRef): Order => (isReversed ? "2" : "1");
