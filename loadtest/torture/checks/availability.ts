/**
 * @module
 * Measures the longest time without an acknowledged write: for the whole pattern, and for single keys, because the keys of a
 * lost node may have to wait while others do not.
 */
export interface SettledWrite {
  /** The written key, or `null` to exclude the write from the per-key wait. */
  readonly key: string | null;
  readonly startedAt: number;
  readonly endedAt: number;
  readonly isAcknowledged: boolean;
}

export interface LongestWaits {
  /** Longest time in which no write of any key was acknowledged. */
  readonly gapMs: number;
  /** Longest time that writes to one key failed or had to wait, or `null` if all writes were excluded. */
  readonly waitMs: number | null;
}

/** Tracks the longest waits for a write. All times come from one clock, in milliseconds. */
export class Availability {
  /** The time of the first failure, for each key whose writes are currently failing. */
  readonly #failingSince = new Map<string, number>();
  #lastAcknowledgedAt: number;
  #longestGapMs = 0;
  #longestWaitMs: number | null = null;
  /** Whether any write was acknowledged. */
  hasAcknowledged = false;

  constructor(beganAt: number) {
    this.#lastAcknowledgedAt = beganAt;
  }

  settled({ key, startedAt, endedAt, isAcknowledged }: SettledWrite): void {
    if (key !== null) {
      const failingSince = this.#failingSince.get(key) ?? startedAt;
      this.#longestWaitMs = Math.max(
        this.#longestWaitMs ?? 0,
        isAcknowledged ? endedAt - startedAt : endedAt - failingSince,
      );
      if (isAcknowledged) this.#failingSince.delete(key);
      else this.#failingSince.set(key, failingSince);
    }
    if (!isAcknowledged) return;
    this.hasAcknowledged = true;
    this.#longestGapMs = Math.max(this.#longestGapMs, endedAt - this.#lastAcknowledgedAt);
    this.#lastAcknowledgedAt = endedAt;
  }

  /** Drops a key that is no longer used. */
  forget(key: string): void {
    this.#failingSince.delete(key);
  }

  /** Returns the longest waits until `now`, and starts a new measurement. */
  take(now: number): LongestWaits {
    const longest = {
      gapMs: Math.max(this.#longestGapMs, now - this.#lastAcknowledgedAt),
      waitMs: this.#longestWaitMs,
    };
    this.#longestGapMs = 0;
    this.#longestWaitMs = null;
    return longest;
  }
}
