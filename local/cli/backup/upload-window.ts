/**
 * @module
 * Bounds the bytes that an import has in flight. A write must arrive within ten seconds however many others share the link,
 * and cannot be split once it may have been applied. So the bound starts low, as in TCP's slow start. It rises to what the
 * link has carried in `FLIGHT_MS`, and is halved after a timeout.
 */

/** How long the bytes in flight should take, which leaves room for the link to slow down. */
export const FLIGHT_MS = 2_000;
const BYTES_INITIAL = 128_000;
const BYTES_MIN = 16_000;
/** More than the largest batches of all stores that are restored together. */
const BYTES_MAX = 16_000_000;

export type UploadOutcome = "delivered" | "timed out" | "failed";

/** The bytes that have been both sent and delivered since a point in time. */
interface Sample {
  readonly sinceMs: number;
  bytes: number;
}

interface Waiting {
  readonly bytes: number;
  readonly firstTriedAtMs: number;
  readonly start: () => void;
}

export class UploadWindow {
  bytesMax = BYTES_INITIAL;
  /** When an upload was last delivered, by `performance.now()`. */
  deliveredAtMs = -Infinity;
  #bytesInFlight = 0;
  #sample: Sample = { sinceMs: -Infinity, bytes: 0 };
  readonly #waiting: Waiting[] = [];

  /**
   * Waits until the bytes fit, or nothing else is in flight. Returns the function to call when the upload has ended.
   *
   * @param firstTriedAtMs orders the queue, so that a retry goes first, while the store still remembers its write
   */
  reserve(bytes: number, firstTriedAtMs: number): Promise<(outcome: UploadOutcome) => void> {
    return new Promise((resolve) => {
      this.#waiting.push({ bytes, firstTriedAtMs, start: () => resolve(this.#start(bytes)) });
      this.#waiting.sort((one, other) => one.firstTriedAtMs - other.firstTriedAtMs);
      this.#admit();
    });
  }

  #admit(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (this.#bytesInFlight > 0 && this.#bytesInFlight + next.bytes > this.bytesMax) return;
      this.#waiting.shift();
      next.start();
    }
  }

  #start(bytes: number): (outcome: UploadOutcome) => void {
    const nowMs = performance.now();
    if (this.#bytesInFlight === 0 || nowMs - this.#sample.sinceMs > FLIGHT_MS)
      this.#sample = { sinceMs: nowMs, bytes: 0 };
    const sample = this.#sample;
    this.#bytesInFlight += bytes;
    return (outcome) => {
      this.#bytesInFlight -= bytes;
      if (outcome === "timed out") this.bytesMax = Math.max(BYTES_MIN, this.bytesMax / 2);
      if (outcome === "delivered") {
        this.deliveredAtMs = performance.now();
        sample.bytes += bytes;
        const bytesPerMs = sample.bytes / Math.max(1, this.deliveredAtMs - sample.sinceMs);
        this.bytesMax = Math.min(BYTES_MAX, Math.max(this.bytesMax, bytesPerMs * FLIGHT_MS));
      }
      this.#admit();
    };
  }
}
