/**
 * @module
 * When a lane that has failed is retried. Every retry is billed, and an outage can leave thousands of stores stuck for
 * weeks, so a store that nobody calls slows down.
 */
import { proportionalDelayMs } from "../../../shared/kernel/backoff.ts";
import { RETRY_MS_MAX } from "../../../shared/protocols/outbox/topic-sender.ts";

export const RETRY_MS_MIN = 1_000;
/** The longest wait in the first ten minutes, and after a call to the store. */
export const PROMPT_RETRY_MS = 60_000;
const PROMPT_BACKOFF = { divisor: 2, minMs: RETRY_MS_MIN, maxMs: PROMPT_RETRY_MS };

/** Half as long as the lane has been stuck, up to a minute, and later a tenth. */
export function backoffMs(stuckMs: number): number {
  const minMs = proportionalDelayMs(stuckMs, PROMPT_BACKOFF);
  return Math.ceil(proportionalDelayMs(stuckMs, { divisor: 10, minMs, maxMs: RETRY_MS_MAX }));
}
