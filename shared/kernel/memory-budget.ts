/**
 * @module
 * Limits the total memory that an isolate's requests use. The platform terminates an isolate that exceeds 128 MB, along
 * with all its requests.
 *
 * Invariants:
 * 1. The sum of all claims never exceeds `bytesMax`. Large claims leave `reservedBytes` free for small claims.
 * 2. A claim is released exactly once: by `release`, by eviction, or after `CLAIM_MS_MAX`. The timeout is needed because
 *    the platform silently cancels a request whose client has disconnected, without running any more of its code.
 * 3. A claim that does not fit evicts unfinished uploads, one at a time and only if that can make it fit. Each comes from
 *    the tenant that then holds the most. Its stalled uploads go first, then its large ones, newest first, so that
 *    some of several competing uploads finish.
 *
 * When nothing can be evicted, a large write is rejected with 503 `overloaded`. A read first waits for up to half of
 * its remaining time.
 */

/** An upload that has not grown for this long has stalled. */
const STALLED_MS = 500;

/** Maximum lifetime of a claim. No request holds memory for longer. */
export const CLAIM_MS_MAX = 60_000;

export interface MemoryLimits {
  readonly bytesMax: number;
  readonly reservedBytes: number;
  /** Claims above this size are large. */
  readonly largeBytes: number;
}

/** The memory reserved by one request. Only `MemoryBudget` may modify its size and times. */
export interface MemoryClaim {
  bytes: number;
  readonly sinceMs: number;
  resizedAtMs?: number;
  readonly tenant?: string;
  /** Set while the claim is for an unfinished upload. Called when it is evicted, and must drop the upload's bytes. */
  evict?: (() => void) | undefined;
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

  /** Returns false if the new size does not fit. The claim is then unchanged, or has been evicted. */
  resize(claim: MemoryClaim, bytes: number, nowMs: number): boolean {
    if (!this.#claims.has(claim)) return true;
    claim.resizedAtMs = nowMs;
    const extraBytes = bytes - claim.bytes;
    if (extraBytes > 0 && !this.#fits(extraBytes, bytes)) {
      this.#releaseExpiredClaims(nowMs);
      if (!this.#makeRoom(claim, bytes, nowMs)) return false;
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

  /** Evicts uploads until `claim` can grow to `bytes`. Returns false if it cannot, or was evicted itself. */
  #makeRoom(claim: MemoryClaim, bytes: number, nowMs: number): boolean {
    const tenantBytes = new Map<string | undefined, number>();
    const heldBy = ({ tenant }: MemoryClaim) => tenantBytes.get(tenant) ?? 0;
    for (const one of this.#claims) tenantBytes.set(one.tenant, heldBy(one) + one.bytes);
    // A tenant whose requests fill the budget must not displace the uploads of one that holds less.
    const heldMin = heldBy(claim) - claim.bytes;
    const all = [...this.#claims].filter((one) => one.evict && heldBy(one) >= heldMin).reverse();
    const extraBytes = bytes - claim.bytes;
    const evictableBytes = all.reduce((sum, one) => sum + (one === claim ? 0 : one.bytes), 0);
    if (!this.#fits(extraBytes - evictableBytes, bytes)) return false;
    const stalled = all.filter(({ resizedAtMs = 0 }) => nowMs - resizedAtMs >= STALLED_MS);
    const large = all.filter(
      (one) => (one === claim ? bytes : one.bytes) > this.#limits.largeBytes,
    );
    const uploads = new Set([...stalled, ...large, ...all]);
    while (this.#claims.has(claim) && !this.#fits(extraBytes, bytes)) {
      const victim = [...uploads].reduce((most, one) => (heldBy(one) > heldBy(most) ? one : most));
      uploads.delete(victim);
      tenantBytes.set(victim.tenant, heldBy(victim) - victim.bytes);
      this.release(victim);
      victim.evict?.();
    }
    return this.#claims.has(claim);
  }

  #releaseExpiredClaims(nowMs: number): void {
    for (const claim of this.#claims) {
      if (Math.abs(nowMs - claim.sinceMs) < CLAIM_MS_MAX) return;
      this.release(claim);
    }
  }
}
