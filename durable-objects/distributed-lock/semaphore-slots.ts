/**
 * @module
 * Locks with several holders. Each lease occupies a slot, which consists of a row and a key on the nodes. The first
 * slot has the lock's name, and the others are `<lock>!1`, `<lock>!2`, … All slots of a lock share one queue.
 *
 * The holder limit is not stored with the lock. Each request specifies its own limit, and never shares the lock with
 * more holders than that. If callers disagree, the lowest limit among the holders applies. A request without a limit is
 * exclusive.
 */
import type { Lease } from "./lease.ts";

/** Lock names never contain this character, and it sorts before all characters that they can contain. */
const SEPARATOR = "!";

export interface Slot {
  readonly slot: string;
  /** The slot's latest lease. */
  readonly lease: Lease;
}

export const slotName = (lock: string, index: number): string =>
  index === 0 ? lock : `${lock}${SEPARATOR}${index}`;

export const slotToLock = (slot: string): string => slot.split(SEPARATOR, 1)[0] ?? slot;

/** Whether these leases and requests may all hold one lock at the same time. An owner never holds a lock twice. */
export function mayShare(claims: readonly Pick<Lease, "owner" | "holders">[]): boolean {
  const fits = claims.every(({ holders = 1 }) => claims.length <= holders);
  return fits && new Set(claims.map(({ owner }) => owner)).size === claims.length;
}
