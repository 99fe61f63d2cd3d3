/** @module Pages through the names that a shared scan has found, in place of a listing. */
import type { AdapterOptions } from "../pattern-adapter.ts";

/** No cursor of the service starts with this. */
const MARK = ">";

export const toNameCursor = (lastName: string): string => MARK + lastName;
export const isNameCursor = (cursor: string): boolean => cursor.startsWith(MARK);

/** Returns the names that follow a cursor, or null if a listing is needed or has already begun. */
export async function nextNames(
  findNames: AdapterOptions["findNames"],
  cursor: string,
  limit: number,
): Promise<{ readonly names: readonly string[]; readonly next: string | null } | null> {
  const all = cursor === "" || isNameCursor(cursor) ? await findNames?.() : null;
  if (!all) return null;
  const last = cursor.slice(MARK.length);
  const rest = all.filter((name) => name > last);
  const names = rest.slice(0, limit);
  return { names, next: rest.length > limit ? toNameCursor(names.at(-1) ?? "") : null };
}
