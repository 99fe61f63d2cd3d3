/**
 * @module
 * Reserves the positions of callers whose wait has just ended. Many resume waiting with their next call, which may be
 * in flight: a lock that becomes free is briefly reserved for them.
 *
 * They are not in the queue. They block nobody, are not part of any deadlock, and never get a lock before they have
 * called again.
 */
import { type LockQueue, nameOf, type RequestName, type Waiter } from "./lock-queue.ts";

/** How long a free lock is kept for a caller after its wait has ended. */
export const EXPECTED_MS = 250;

/** After a free lock was kept for somebody who did not come back, it is not kept again for so long: that costs time. */
const KEPT_IN_VAIN_MS = 10_000;

interface Ended {
  readonly waiter: Waiter;
  readonly endedAtMs: number;
}

type LockRequest = RequestName & { readonly lock: string };

const keyOf = (asked: LockRequest) => `${asked.lock} ${nameOf(asked)}`;

export class ReservedPositions {
  /** In the order in which the waits ended. */
  readonly #ended = new Map<string, Ended>();

  expect(waiter: Waiter, nowMs: number): void {
    this.#forget(nowMs);
    this.#ended.delete(keyOf(waiter.asked));
    this.#ended.set(keyOf(waiter.asked), { waiter, endedAtMs: nowMs });
  }

  /** Whether this caller was expected. From now on it is not. */
  isBack(asked: LockRequest): boolean {
    return this.#ended.delete(keyOf(asked));
  }

  /** Keeps the free lock of a queue for callers that were in line before the first waiter. @returns for how long */
  keepFree(queue: LockQueue, first: Waiter, nowMs: number): number {
    const forMs = nowMs < queue.keepsFromMs ? 0 : this.keepForMs(first, nowMs);
    if (queue.isKept && forMs === 0) queue.keepsFromMs = nowMs + KEPT_IN_VAIN_MS;
    queue.isKept = forMs > 0;
    return forMs;
  }

  /** How long to keep a free lock, because others were in line before this waiter. */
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
      // After the clock was set back, nobody knows how long ago it was.
      if (agoMs >= 0 && agoMs < EXPECTED_MS) return;
      this.#ended.delete(key);
    }
  }
}
