/**
 * @module
 * Notices that the event loop was blocked while something was held that must be extended in time.
 */
import { pause } from "./abortable.ts";

let hasWarned = false;

export interface Holding {
  readonly clock: () => number;
  readonly signal: AbortSignal;
}

/**
 * Pauses between two extensions. Returns how late it ended. The first time that this is dangerous, it warns.
 *
 * @param heldMs for how long the thing is held if it is not extended
 */
export async function pauseHolding(
  ms: number,
  { clock, signal }: Holding,
  heldMs: number,
): Promise<number> {
  const dueMs = clock() + ms;
  await pause(ms, signal);
  const lateMs = clock() - dueMs;
  if (lateMs > heldMs / 3 && !hasWarned) {
    hasWarned = true;
    console.warn(
      `The event loop was blocked for ${Math.round(lateMs)} ms, so messages and locks may be lost. Compute in a worker thread, or raise visibilityMs or ttlMs.`,
    );
  }
  return lateMs;
}
