/**
 * @module
 * Group commit (DeWitt et al., "Implementation Techniques for Main Memory Database Systems", 1984): writes that arrive
 * within a few milliseconds are stored together, so that they wait for the disk only once. This module decides how long
 * the first write waits for others: 1 ms for each additional write in the previous group, capped at the disk latency. A
 * single writer therefore never waits.
 */
import type { Clock } from "../shared/kernel/time.ts";

const GATHER_MS_MAX = 6;
const GATHER_MS_MIN = 1;
/**
 * How much the latency estimate grows with each slower write. The estimate drops immediately after a faster write,
 * because a busy process inflates most measurements.
 */
const GROWTH_MS = 0.1;

export class GroupCommitWindow {
  readonly #sync: (() => Promise<void>) | null;
  readonly #clock: Clock;
  #diskMs = GATHER_MS_MAX;
  #isMeasuring = false;

  /** @param sync resolves when all earlier writes are on disk. If omitted, the disk latency is not measured */
  constructor(sync: (() => Promise<void>) | null = null, clock: Clock = Date.now) {
    this.#sync = sync;
    this.#clock = clock;
  }

  /**
   * Returns how many milliseconds the first write of a group should wait for other writes to join it.
   * @param others the size of the previous group, minus one
   */
  msFor(others: number): number {
    return Math.min(others, this.#diskMs);
  }

  /**
   * Reports that a group was just written, and measures how long it takes to reach the disk. Call this right after the
   * write: without a pending write, the disk would appear too fast.
   */
  stored(): void {
    if (this.#sync === null || this.#isMeasuring) return;
    this.#isMeasuring = true;
    const startMs = this.#clock();
    this.#sync().then(
      () => {
        this.#isMeasuring = false;
        const diskMs = Math.min(this.#clock() - startMs, this.#diskMs + GROWTH_MS);
        this.#diskMs = Math.min(GATHER_MS_MAX, Math.max(GATHER_MS_MIN, diskMs));
      },
      // The platform restarts an object whose writes fail.
      () => {},
    );
  }
}
