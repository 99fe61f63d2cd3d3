/**
 * @module
 * The retry delay for a held lock: exponential backoff with jitter, so that callers rejected together do not retry
 * together. Time spent in the queue counts, so after a long wait a caller may retry immediately.
 */

import { exponentialDelayMs } from "../../../shared/kernel/backoff.ts";
import { type BoundedCache, boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import type { Random } from "../../../shared/kernel/time.ts";
import type { AcquireRequest } from "./lock-queue.ts";

const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 10_000;
/** The backoff resets after this long without a request. */
const RESET_AFTER_MS = 60_000;
const TRACKED_REQUESTS_MAX = 10_000;

type RejectedRequest = Pick<AcquireRequest, "owner" | "lock" | "waitMs">;

export class RetryAfter {
  readonly #random: Random;
  /** The number of consecutive rejections for each owner and lock. */
  readonly #rejections: BoundedCache<number>;

  constructor(random: Random) {
    this.#random = random;
    this.#rejections = boundedCache({ entriesMax: TRACKED_REQUESTS_MAX, ttlMs: RESET_AFTER_MS });
  }

  /** Records a rejection, and returns the retry delay in milliseconds. */
  refused({ owner, lock, waitMs }: RejectedRequest, nowMs: number): number {
    const key = `${lock} ${owner}`;
    const rejectionCount = this.#rejections.get(key, nowMs) ?? 0;
    this.#rejections.set(key, rejectionCount + 1, nowMs);
    const ceilingMs = exponentialDelayMs(rejectionCount, {
      firstMs: RETRY_MS_MIN,
      maxMs: RETRY_MS_MAX,
    });
    const backoffMs = this.#random() * ceilingMs;
    return 1 + Math.max(0, Math.floor(backoffMs) - waitMs);
  }

  granted(owner: string, lock: string): void {
    this.#rejections.delete(`${lock} ${owner}`);
  }
}
