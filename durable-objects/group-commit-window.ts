/**
 * @module
 * Group commit (DeWitt et al., "Implementation Techniques for Main Memory Database Systems", 1984): writes that arrive within a
 * few milliseconds are stored together, so that they wait for the disk only once. This decides how long the first one waits for
 * others: 1 ms for each other write in the last group, but no longer than the disk takes. So a single writer never waits.
 */
import type { Clock } from "../shared/kernel/time.ts";

const GATHER_MS_MAX = 6;
const GATHER_MS_MIN = 1;
/** How much the estimate grows with each slower write. It falls at once, because a busy process adds to most measurements. */
const GROWTH_MS = 0.1;

export class GroupCommitWindow {
  readonly #sync: (() => Promise<void>) | null;
  readonly #clock: Clock;
  #diskMs = GATHER_MS_MAX;
  #isMeasuring = false;

  /** @param sync resolves when everything that was stored before the call is on disk. Default: the disk is not measured */
  constructor(sync: (() => Promise<void>) | null = null, clock: Clock = Date.now) {
    this.#sync = sync;
    this.#clock = clock;
  }

  /** @param others how many writes the last group had besides the first */
  msFor(others: number): number {
    return Math.min(others, this.#diskMs);
  }

  /** To be called right after something was stored. If nothing was, the disk would look fast. */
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
