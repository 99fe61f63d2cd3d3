/**
 * @module
 * How much time a run may spend on measuring disturbed sessions again. On a busy machine the next measurement is often no
 * better, and the user waits.
 */

const TIMES_MAX = 15;
const MS_MAX = 300_000;
/** With the start of the stack and the report, a run without options then ends within ten minutes. */
const USUAL_RUN_MS = 570_000;
/** The part of a longer run. */
const LONGER_RUN_PART = 1 / 20;

export class AgainBudget {
  readonly #sessions: number;
  readonly #timesMax: number;
  #measured = 0;
  #measuredMs = 0;
  #times = 0;
  #ms = 0;

  /** @param sessions that are planned for the run */
  constructor(sessions: number, timesMax = TIMES_MAX) {
    this.#sessions = sessions;
    this.#timesMax = timesMax;
  }

  /** How often the next session may be measured again, if it took `tookMs` the first time. Call it once for each session. */
  timesFor(tookMs: number): number {
    this.#measured += 1;
    this.#measuredMs += tookMs;
    const expectedMs = (this.#measuredMs / this.#measured) * this.#sessions;
    const spareMs = Math.max(USUAL_RUN_MS - expectedMs, expectedMs * LONGER_RUN_PART);
    const leftMs = Math.min(MS_MAX, spareMs) - this.#ms;
    const affordable = Math.floor(leftMs / Math.max(1, tookMs));
    return Math.max(0, Math.min(this.#timesMax - this.#times, affordable));
  }

  spend(times: number, ms: number): void {
    this.#times += times;
    this.#ms += ms;
  }
}
