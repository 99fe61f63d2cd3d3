/**
 * @module
 * Shares the object's time between background work and calls. Flushes and compactions run in slices of a few
 * milliseconds, and normally yield after each. But a yield lasts until all queued calls have run, so in a busy store
 * that leaves them almost no time. While writes depend on them, they therefore run several slices in a row.
 *
 * Slices are counted rather than timed, because Cloudflare's clock is frozen while a Durable Object computes.
 */
import type { Sleep } from "../../../shared/kernel/time.ts";

/** Urgent work yields after this many slices, which is enough to merge about two tables. */
const URGENT_SLICES_MAX = 32;

/** Reports finished slices of background work, by default one, and yields to calls if it is their turn. */
export type Pause = (slices?: number) => Promise<void>;

export function createPause(sleep: Sleep, isUrgent: () => boolean): Pause {
  let slicesSinceYield = 0;
  return async (slices = 1) => {
    slicesSinceYield += slices;
    if (slicesSinceYield < URGENT_SLICES_MAX && isUrgent()) return;
    slicesSinceYield = 0;
    await sleep(0);
  };
}
