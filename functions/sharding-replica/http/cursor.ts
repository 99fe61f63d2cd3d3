/**
 * @module
 * Encodes the start of the next page as `<slot>.<last listed member of the slot>`, inside the cursor format that all
 * key listings share.
 */
import { SLOTS } from "../../../shared/protocols/sharding-replica/slots.ts";
import { keyCursor, keyIn } from "../../http/key-value/key-cursor.ts";
import type { ListPosition } from "../list.ts";

const PLACE = /^(\d{1,4})\.(.*)$/;

/** @param prefix the prefix of the listed members, including the tenant */
export function encodeCursor(prefix: string, { slot, after }: ListPosition): string {
  return keyCursor(listingName(prefix), `${slot}.${after}`);
}

/** Returns null if the text is not a cursor of this listing. */
export function decodeCursor(prefix: string, text: string): ListPosition | null {
  const [, slot, after = ""] = PLACE.exec(keyIn(listingName(prefix), text) ?? "") ?? [];
  return slot !== undefined && Number(slot) < SLOTS ? { slot: Number(slot), after } : null;
}

const listingName = (prefix: string) => `sharding-replica/${prefix}`;
