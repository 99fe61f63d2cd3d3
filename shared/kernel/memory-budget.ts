/**
 * @module
 * Limits the total memory that an isolate's requests use. The platform terminates an isolate that exceeds 128 MB, along
 * with all its requests.
 *
 * Invariants:
 * 1. The sum of all claims never exceeds `bytesMax`. Large claims leave `reservedBytes` free for small claims.
 * 2. A claim is released exactly once: by `release`, or after `CLAIM_MS_MAX`. The timeout is needed because the
 *    platform silently cancels a request whose client has disconnected, without running any more of its code.
 *
 * When the budget is exhausted, a large write is rejected with 503 `overloaded`. A read first waits for up to half of
 * its remaining time.
 */

/** Maximum lifetime of a claim. No request lasts longer than this, unless its client uploads the body very slowly. */
export const CLAIM_MS_MAX = 60_000;

export interface MemoryLimits {
  readonly bytesMax: number;
  readonly reservedBytes: number;
  /** Claims above this size are large. */
  readonly largeBytes: number;
}

/** The memory reserved by one request. Only `MemoryBudget` may modify it. */
export interface MemoryClaim {
  bytes: number;
  readonly sinceMs: number;
}

export class MemoryBudget {
  readonly #limits: MemoryLimits;
  /** Ordered from oldest to newest. */
  readonly #claims = new Set<MemoryClaim>();
  #usedBytes = 0;

  constructor(limits: MemoryLimits) {
    this.#limits = limits;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Opens a claim of zero bytes. */
  begin(nowMs: number): MemoryClaim {
    const claim = { bytes: 0, sinceMs: nowMs };
    this.#claims.add(claim);
    return claim;
  }

  /** Returns false, and leaves the claim unchanged, if the new size does not fit. */
  resize(claim: MemoryClaim, bytes: number, nowMs: number): boolean {
    if (!this.#claims.has(claim)) return true;
    const extraBytes = bytes - claim.bytes;
    if (extraBytes > 0 && !this.#fits(extraBytes, bytes)) {
      this.#releaseExpiredClaims(nowMs);
      if (!this.#fits(extraBytes, bytes)) return false;
    }
    claim.bytes = bytes;
    this.#usedBytes += extraBytes;
    return true;
  }

  release(claim: MemoryClaim): void {
    if (this.#claims.delete(claim)) this.#usedBytes -= claim.bytes;
  }

  #fits(extraBytes: number, bytes: number): boolean {
    const { bytesMax, reservedBytes, largeBytes } = this.#limits;
    return this.#usedBytes + extraBytes <= bytesMax - (bytes > largeBytes ? reservedBytes : 0);
  }

  #releaseExpiredClaims(nowMs: number): void {
    for (const claim of this.#claims) {
      if (Math.abs(nowMs - claim.sinceMs) < CLAIM_MS_MAX) return;
      this.release(claim);
    }
  }
}
