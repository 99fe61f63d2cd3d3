/**
 * @module
 * Detects that the event loop was blocked while a lock or message needed renewing.
 */
import { pause } from "./abortable.ts";

let hasWarned = false;

export interface Holding {
  readonly clock: () => number;
  readonly signal: AbortSignal;
}

/**
 * Sleeps between two renewals, and returns how late it woke up. Logs a warning the first time that the delay puts the
 * lease at risk.
 *
 * @param heldMs how long the lease lasts without a renewal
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
