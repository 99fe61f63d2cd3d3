/**
 * @module
 * Reserves the positions of callers whose wait has just timed out. Many such callers resume waiting with another call,
 * which may already be in flight, so a lock that becomes free is briefly held back for them.
 *
 * These callers are not in the queue. They are not part of any deadlock, and never get a lock before they have called
 * again.
 */
import { type LockQueue, type RequestName, requestKey, type Waiter } from "./lock-queue.ts";

/** How long a free lock is held back for a caller after its wait has timed out. */
export const HOLD_BACK_MS = 250;

/**
 * After a lock was held back for a caller that did not return, it is not held back again for this long, because doing
 * so delays the other waiters.
 */
const COOLDOWN_MS = 10_000;

interface EndedWait {
  readonly waiter: Waiter;
  readonly endedAtMs: number;
}

type LockRequest = RequestName & { readonly lock: string };

const reservationKey = (params: LockRequest) => `${params.lock} ${requestKey(params)}`;

export class ReservedPositions {
  /** Ordered by the time at which the waits ended. */
  readonly #endedWaits = new Map<string, EndedWait>();

  expect(waiter: Waiter, nowMs: number): void {
    this.#evictExpired(nowMs);
    this.#endedWaits.delete(reservationKey(waiter.params));
    this.#endedWaits.set(reservationKey(waiter.params), { waiter, endedAtMs: nowMs });
  }

  /** Removes a caller's reservation, and returns whether it had one. */
  cancelReservation(params: LockRequest): boolean {
    return this.#endedWaits.delete(reservationKey(params));
  }

  /**
   * Holds a free lock back for callers that were ahead of the first waiter.
   *
   * @returns how long to hold the lock back
   */
  keepFree(queue: LockQueue, first: Waiter, nowMs: number): number {
    const holdBackMs = nowMs < queue.keepsFromMs ? 0 : this.keepForMs(first, nowMs);
    if (queue.isKept && holdBackMs === 0) queue.keepsFromMs = nowMs + COOLDOWN_MS;
    queue.isKept = holdBackMs > 0;
    return holdBackMs;
  }

  /** Returns how long to hold a free lock back for callers that were ahead of this waiter. */
  keepForMs(first: Waiter, nowMs: number): number {
    this.#evictExpired(nowMs);
    let holdBackMs = 0;
    for (const { waiter, endedAtMs } of this.#endedWaits.values()) {
      const isCompetitor = waiter.lock === first.lock && waiter.owner !== first.owner;
      if (isCompetitor && waiter.isBefore(first)) holdBackMs = endedAtMs + HOLD_BACK_MS - nowMs;
    }
    return holdBackMs;
  }

  #evictExpired(nowMs: number): void {
    for (const [key, { endedAtMs }] of this.#endedWaits) {
      const ageMs = nowMs - endedAtMs;
      // A negative age means that the clock was set back, so the entry counts as expired.
      if (ageMs >= 0 && ageMs < HOLD_BACK_MS) return;
      this.#endedWaits.delete(key);
    }
  }
}
