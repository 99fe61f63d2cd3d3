/**
 * @module
 * Where the next page of a list begins (`key-cursor.ts`). The cursors of earlier versions are the key alone. The store
 * checks those: it must know the key.
 */
import { keyCursor, keyIn, type Order } from "../../http/key-value/key-cursor.ts";
import type { StoreRef } from "../store-calls.ts";

export interface Cursor {
  /** The last key of the previous page. */
  readonly key: string;
  readonly isEarlier: boolean;
}

/** A list in a store. */
export interface ListRef extends StoreRef {
  readonly isReversed: boolean;
}

export function encodeCursor(list: ListRef, key: string): string {
  return keyCursor(nameOf(list), key, orderOf(list));
}

/** A cursor of a list in the other direction counts as one of an earlier version, and no store knows such a key. */
export function decodeCursor(list: ListRef, text: string): Cursor {
  const key = keyIn(nameOf(list), text, orderOf(list));
  return { key: key ?? text, isEarlier: key === null };
}

const nameOf = ({ tenant, store }: StoreRef) => `${tenant}/${store}`;
const orderOf = ({ isReversed }: ListRef): Order => (isReversed ? "2" : "1");
