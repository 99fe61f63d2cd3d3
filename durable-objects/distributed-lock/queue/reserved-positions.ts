/**
 * @module
 * Reserves the positions of callers whose wait has just timed out. Many such callers resume waiting with another call,
 * which may already be in flight, so a lock that becomes free is briefly held back for them.
 *
 * These callers are not in the queue. They are not part of any deadlock, and never get a lock before they have called
 * again.
 */
import { type LockQueue, nameOf, type RequestName, type Waiter } from "./lock-queue.ts";

/** How long a free lock is held back for a caller after its wait has timed out. */
export const EXPECTED_MS = 250;

/**
 * After a lock was held back for a caller that did not return, it is not held back again for this long, because doing
 * so delays the other waiters.
 */
const KEPT_IN_VAIN_MS = 10_000;

interface Ended {
  readonly waiter: Waiter;
  readonly endedAtMs: number;
}

type LockRequest = RequestName & { readonly lock: string };

const keyOf = (params: LockRequest) => `${params.lock} ${nameOf(params)}`;

export class ReservedPositions {
  /** Ordered by the time at which the waits ended. */
  readonly #ended = new Map<string, Ended>();

  expect(waiter: Waiter, nowMs: number): void {
    this.#forget(nowMs);
    this.#ended.delete(keyOf(waiter.params));
    this.#ended.set(keyOf(waiter.params), { waiter, endedAtMs: nowMs });
  }

  /** Removes a caller's reservation, and returns whether it had one. */
  cancelReservation(params: LockRequest): boolean {
    return this.#ended.delete(keyOf(params));
  }

  /**
   * Holds a free lock back for callers that were ahead of the first waiter.
   *
   * @returns how long to hold the lock back
   */
  keepFree(queue: LockQueue, first: Waiter, nowMs: number): number {
    const forMs = nowMs < queue.keepsFromMs ? 0 : this.keepForMs(first, nowMs);
    if (queue.isKept && forMs === 0) queue.keepsFromMs = nowMs + KEPT_IN_VAIN_MS;
    queue.isKept = forMs > 0;
    return forMs;
  }

  /** Returns how long to hold a free lock back for callers that were ahead of this waiter. */
  keepForMs(first: Waiter, nowMs: number): number {
    this.#forget(nowMs);
    let forMs = 0;
    for (const { waiter, endedAtMs } of this.#ended.values()) {
      const isOther = waiter.lock === first.lock && waiter.owner !== first.owner;
      if (isOther && waiter.isBefore(first)) forMs = endedAtMs + EXPECTED_MS - nowMs;
    }
    return forMs;
  }

  #forget(nowMs: number): void {
    for (const [key, { endedAtMs }] of this.#ended) {
      const agoMs = nowMs - endedAtMs;
      // A negative age means that the clock was set back, so the entry counts as expired.
      if (agoMs >= 0 && agoMs < EXPECTED_MS) return;
      this.#ended.delete(key);
    }
  }
}
