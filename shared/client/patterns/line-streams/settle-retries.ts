/**
 * @module
 * Retries the request that settles a message, for as long as the message may still be reserved. An ordinary call gives
 * up within seconds of an outage, which here would repeat finished work or use up a delivery.
 *
 * A retry is always safe, because a receipt settles its delivery only once.
 */

import { backoffMs, pause } from "../../platform/abortable.ts";
import { isUnavailable } from "../../problem.ts";
import type { Reservation } from "./held-messages.ts";
import type { ReceiptResults } from "./message-source.ts";

/** The backoff stops at this fraction of the visibility timeout, so that a retry precedes the redelivery. */
const PAUSE_FRACTION_MAX = 1 / 30;
/** A consumer that is stopping retries only for this long, because its process is waiting to exit. */
const STOPPING_RETRY_MS = 5_000;

/** Pauses before a retry, or resolves to false if there is no time for one. */
type PauseForRetry = (retryAfterMs?: number) => Promise<boolean>;

/** Call before the first attempt. */
export function settleRetries(
  { clock, visibilityMs }: Reservation,
  stopSignal?: AbortSignal,
): PauseForRetry {
  const startedAtMs = clock();
  let failures = 0;
  return async (retryAfterMs = 0) => {
    const isStopping = stopSignal?.aborted;
    const limitMs = isStopping ? Math.min(visibilityMs, STOPPING_RETRY_MS) : visibilityMs;
    const pauseMs = Math.max(
      retryAfterMs,
      Math.min(backoffMs(failures), visibilityMs * PAUSE_FRACTION_MAX),
    );
    failures += 1;
    if (clock() + pauseMs >= startedAtMs + limitMs) return false;
    await pause(pauseMs, isStopping ? undefined : stopSignal);
    return true;
  };
}

/** Repeats `send` while the store is unavailable and there is time, and returns its last result. */
export async function sendWhileReserved<Result extends ReceiptResults>(
  send: () => Promise<Result>,
  reservation: Reservation,
  stopSignal: AbortSignal,
): Promise<Result> {
  const pauseForRetry = settleRetries(reservation, stopSignal);
  for (;;) {
    const result = await send();
    const { error } = result;
    if (!error || !isUnavailable(error)) return result;
    // A quota always asks for a minute, which can outlast the reservation, although a rate limit may end sooner.
    if (!(await pauseForRetry(error.overQuota ? 0 : error.retryAfterMs))) return result;
  }
}
