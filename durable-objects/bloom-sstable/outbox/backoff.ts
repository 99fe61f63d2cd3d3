/**
 * @module
 * When a lane that has failed is retried. Every retry is billed, and an outage can leave thousands of stores stuck for
 * weeks, so a store that nobody calls slows down.
 */
import { RETRY_MS_MAX } from "../../../shared/protocols/outbox/topic-sender.ts";

export const RETRY_MS_MIN = 1_000;
/** The longest wait in the first ten minutes, and after a call to the store. */
export const PROMPT_RETRY_MS = 60_000;

/** Half as long as the lane has been stuck, up to a minute, and later a tenth. */
export function backoffMs(stuckMs: number): number {
  const promptMs = Math.min(PROMPT_RETRY_MS, stuckMs / 2);
  return Math.ceil(Math.min(RETRY_MS_MAX, Math.max(RETRY_MS_MIN, promptMs, stuckMs / 10)));
}
