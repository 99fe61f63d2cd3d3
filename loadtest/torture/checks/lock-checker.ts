/**
 * @module
 * Checks a lock service's responses as the clients receive them:
 *
 * 1. No two clients hold a lock at the same time.
 * 2. No lease ends before its granted expiry.
 * 3. Fencing tokens increase with each grant, and no two leases share a token.
 * 4. The resource behind a lock never accepts a lower token than it accepted before.
 * 5. No lease extends beyond its hold limit.
 *
 * All times are in milliseconds on the clients' clock. A lease lasts from the moment its holder receives it until the
 * expiry that the service granted.
 */
export interface Grant {
  readonly lock: string;
  readonly lease: string;
  readonly fence: number;
  /** The result of `highestFence` when the lock was requested. */
  readonly highestBefore: number;
  readonly untilAt: number;
  /** The latest time at which the lease can reach its `maxHoldMs`. */
  readonly limitAt: number;
}

interface HeldLease {
  readonly lease: string;
  readonly limitAt: number;
  untilAt: number;
}

/** The service rounds to whole milliseconds. */
const ROUNDING_MS = 2;

export class LockChecker {
  readonly #reportViolation: (detail: string) => void;
  readonly #clock: () => number;
  readonly #leasesByLock = new Map<string, HeldLease>();
  readonly #highestGrantedFences = new Map<string, number>();
  /** Lease IDs, keyed by lock and fencing token. */
  readonly #leaseIdsByFence = new Map<string, string>();
  /**
   * For each lock, the highest fencing token that its resource has accepted, and the highest that was presented to it.
   */
  readonly #highestAcceptedFences = new Map<string, number>();
  readonly #highestPresentedFences = new Map<string, number>();

  constructor(clock: () => number, reportViolation: (detail: string) => void) {
    this.#clock = clock;
    this.#reportViolation = reportViolation;
  }

  /** The highest fencing token of the lock that any client has received. */
  highestFence(lock: string): number {
    return this.#highestGrantedFences.get(lock) ?? 0;
  }

  granted({ lock, lease, fence, highestBefore, untilAt, limitAt }: Grant): void {
    if (!this.#checkNumbersPresent(lock, fence, untilAt)) return;
    const name = `${lock} ${fence}`;
    const previousLease = this.#leaseIdsByFence.get(name);
    if (previousLease !== undefined && previousLease !== lease)
      this.#reportViolation(`${lock}: two leases have the same fencing token ${fence}`);
    this.#leaseIdsByFence.set(name, lease);
    if (fence <= highestBefore && previousLease === undefined) {
      this.#reportViolation(
        `${lock}: fencing token ${fence} was granted after ${highestBefore}, but tokens must rise`,
      );
    }
    this.#highestGrantedFences.set(lock, Math.max(fence, this.highestFence(lock)));
    // The response arrived after the lease had expired, so the client never held the lock.
    if (untilAt - ROUNDING_MS <= this.#clock()) return;
    const other = this.#leasesByLock.get(lock);
    const leftMs = (other?.untilAt ?? 0) - this.#clock();
    if (other !== undefined && other.lease !== lease && leftMs > 0) {
      this.#reportViolation(
        `${lock}: granted to a second client while the first still held it for ${Math.ceil(leftMs)} ms`,
      );
    }
    this.#leasesByLock.set(lock, { lease, limitAt, untilAt: untilAt - ROUNDING_MS });
    this.#checkHoldLimit(lock);
  }

  kept(lock: string, lease: string, untilAt: number): void {
    if (!this.#checkNumbersPresent(lock, untilAt)) return;
    const held = this.#leasesByLock.get(lock);
    if (held?.lease !== lease) return;
    held.untilAt = Math.max(held.untilAt, untilAt - ROUNDING_MS);
    this.#checkHoldLimit(lock);
  }

  #checkHoldLimit(lock: string): void {
    const { untilAt = 0, limitAt = 0 } = this.#leasesByLock.get(lock) ?? {};
    const excessMs = Math.ceil(untilAt - limitAt);
    if (excessMs > 0)
      this.#reportViolation(`${lock}: leased for ${excessMs} ms beyond its hold limit`);
  }

  /**
   * Reports a missing number as a violation. Otherwise every comparison with it would be false and could hide a
   * violation.
   */
  #checkNumbersPresent(lock: string, ...numbers: readonly number[]): boolean {
    const isComplete = numbers.every(Number.isFinite);
    if (!isComplete)
      this.#reportViolation(
        `${lock}: the response lacks the fencing token or the end of the lease`,
      );
    return isComplete;
  }

  /** Returns the time until which the holder may rely on the lease, or 0 if the lease is not held. */
  heldUntil(lock: string, lease: string): number {
    const held = this.#leasesByLock.get(lock);
    return held?.lease === lease ? held.untilAt : 0;
  }

  /** Records that the service reported a lease as expired. */
  denied(lock: string, untilAt: number, operation: string): void {
    const leftMs = Math.ceil(untilAt - this.#clock());
    if (leftMs > 0)
      this.#reportViolation(
        `${lock}: ${operation} returned "lease over" ${leftMs} ms before its end`,
      );
  }

  /** Records that the holder no longer relies on the lease. */
  dropped(lock: string, lease: string): void {
    if (this.#leasesByLock.get(lock)?.lease === lease) this.#leasesByLock.delete(lock);
  }

  /**
   * Records that a client is about to present a fencing token to the lock's resource. Returns the highest token
   * accepted so far, which must be passed to `highestPresentedFences` together with the response.
   */
  shows(lock: string, fence: number): number {
    this.#highestPresentedFences.set(
      lock,
      Math.max(fence, this.#highestPresentedFences.get(lock) ?? 0),
    );
    return this.#highestAcceptedFences.get(lock) ?? 0;
  }

  shown(lock: string, fence: number, acceptedBefore: number, isAccepted: boolean): void {
    if (isAccepted && fence < acceptedBefore) {
      this.#reportViolation(
        `${lock}: its resource accepted fencing token ${fence} after ${acceptedBefore}`,
      );
    }
    if (!isAccepted && fence >= (this.#highestPresentedFences.get(lock) ?? 0)) {
      this.#reportViolation(
        `${lock}: its resource rejected fencing token ${fence}, although it had seen no higher one`,
      );
    }
    if (isAccepted)
      this.#highestAcceptedFences.set(
        lock,
        Math.max(fence, this.#highestAcceptedFences.get(lock) ?? 0),
      );
  }
}
