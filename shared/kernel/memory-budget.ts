/**
 * @module
 * Bounds the memory that the requests of an isolate use together. The platform ends an isolate that needs more than
 * 128 MB, with all requests in it.
 *
 * Invariants:
 *
 * 1. All claims together never exceed `bytesMax`. Large ones leave `reservedBytes` free, so that small ones find room.
 * 2. A claim is given back once: by `release`, or after `CLAIM_MS_MAX`. The platform ends a request whose client is gone
 *    without a word, and nothing of its code runs after that.
 *
 * When the budget is exhausted, a large write is rejected with 503 `overloaded`. A read first waits for up to half of its
 * remaining time.
 */

/** No request lasts longer, except one whose client sends its body slower than that. */
export const CLAIM_MS_MAX = 60_000;

export interface MemoryLimits {
  readonly bytesMax: number;
  readonly reservedBytes: number;
  /** Claims above this size are large. */
  readonly largeBytes: number;
}

/** What one request uses. Only the budget changes it. */
export interface MemoryClaim {
  bytes: number;
  readonly sinceMs: number;
}

export class MemoryBudget {
  readonly #limits: MemoryLimits;
  /** The oldest first. */
  readonly #claims = new Set<MemoryClaim>();
  #usedBytes = 0;

  constructor(limits: MemoryLimits) {
    this.#limits = limits;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** A claim of nothing so far. */
  begin(nowMs: number): MemoryClaim {
    const claim = { bytes: 0, sinceMs: nowMs };
    this.#claims.add(claim);
    return claim;
  }

  /** Returns false when there is no room. The claim then stays as it is. */
  resize(claim: MemoryClaim, bytes: number, nowMs: number): boolean {
    if (!this.#claims.has(claim)) return true;
    const more = bytes - claim.bytes;
    if (more > 0 && !this.#fits(more, bytes)) {
      this.#forgetOld(nowMs);
      if (!this.#fits(more, bytes)) return false;
    }
    claim.bytes = bytes;
    this.#usedBytes += more;
    return true;
  }

  release(claim: MemoryClaim): void {
    if (this.#claims.delete(claim)) this.#usedBytes -= claim.bytes;
  }

  #fits(more: number, bytes: number): boolean {
    const { bytesMax, reservedBytes, largeBytes } = this.#limits;
    return this.#usedBytes + more <= bytesMax - (bytes > largeBytes ? reservedBytes : 0);
  }

  #forgetOld(nowMs: number): void {
    for (const claim of this.#claims) {
      if (Math.abs(nowMs - claim.sinceMs) < CLAIM_MS_MAX) return;
      this.release(claim);
    }
  }
}
