/**
 * @module
 * Detects that the event loop was blocked while a lock or message needed renewing.
 */
import { pause } from "./abortable.ts";
import { sleptMs } from "./platform.ts";

let hasWarned = false;

export interface RenewalContext {
  readonly clock: () => number;
  readonly signal: AbortSignal;
}

/**
 * Pauses between two renewals, and returns how long the event loop was blocked beyond that. A sleep of the device does not
 * count, because it also stops the heartbeat thread. Logs a warning the first time that the delay puts the lease at risk.
 *
 * @param leaseMs how long the lease lasts without a renewal
 */
export async function sleepUntilRenewal(
  ms: number,
  { clock, signal }: RenewalContext,
  leaseMs: number,
): Promise<number> {
  const dueAtMs = clock() - sleptMs() + ms;
  await pause(ms, signal);
  const lateMs = clock() - sleptMs() - dueAtMs;
  if (lateMs > leaseMs / 3 && !hasWarned) {
    hasWarned = true;
    console.warn(
      `The event loop was blocked for ${Math.round(lateMs)} ms, so messages and locks may be lost. Compute in a worker thread, or raise visibilityMs or ttlMs.`,
    );
  }
  return lateMs;
}
