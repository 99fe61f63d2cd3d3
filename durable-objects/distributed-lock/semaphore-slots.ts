/**
 * @module
 * Locks with several holders. Each lease is in a slot: a row, and a key on the nodes. The first slot has the name of the
 * lock, the others are `<lock>!1`, `<lock>!2`, … All slots of a lock have one line.
 *
 * The number of holders is not stored with the lock. Each request brings its own, and never shares the lock with more. So
 * callers may disagree: the lowest number among the holders counts, and who names none is alone.
 */
import type { Lease } from "./lease.ts";

/** No name of a lock contains it, and it sorts before all characters that they do contain. */
const MARK = "!";

export interface Slot {
  readonly slot: string;
  /** Its last lease. */
  readonly lease: Lease;
}

export const slotName = (lock: string, at: number): string =>
  at === 0 ? lock : `${lock}${MARK}${at}`;

export const lockOf = (slot: string): string => slot.split(MARK, 1)[0] ?? slot;

/** Whether these leases and requests may all have one lock at the same time. An owner never has it twice. */
export function mayShare(all: readonly Pick<Lease, "owner" | "holders">[]): boolean {
  const fits = all.every(({ holders = 1 }) => all.length <= holders);
  return fits && new Set(all.map(({ owner }) => owner)).size === all.length;
}
