/**
 * @module
 * The timer of a store call. It excludes time that the isolate spent computing, because a response that arrives during
 * that time cannot be read.
 *
 * Such a stall shows up as a timer that fires late. The timeout is therefore split into steps, and a late step extends
 * it.
 */
import { type Deadline, STALLED_MS_MAX } from "../deadline.ts";
import type { After, Clock, Timer } from "../time.ts";

/**
 * Length of the first step, and the minimum time left after a stall. Later steps double, so a long poll needs few
 * steps.
 */
const STEP_MS = 100;

/** A timer that fires at least this late indicates a stall. A shorter delay is ordinary jitter. */
const STALL_MS_MIN = 50;

/** Number of clock reads with which to detect a frozen clock. They take more than a millisecond on any machine. */
const CLOCK_READS = 100_000;

export interface StoreTimerOptions {
  readonly clock: Clock;
  readonly after: After;
  /** The deadlines of the waiting calls, which stalls also extend. */
  readonly deadlines: readonly Deadline[];
}

export class StoreTimer implements Timer {
  readonly #options: StoreTimerOptions;
  #step: { readonly timer: Timer; readonly dueAtMs: number } | null = null;
  #stalledMs = 0;

  constructor(options: StoreTimerOptions) {
    this.#options = options;
  }

  /** Total duration of the stalls since this timer was created. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  /** Runs `work` after `ms` milliseconds, not counting stalls. The timer must not already be running. */
  start(ms: number, work: () => void): void {
    this.#wait({ leftMs: ms, waitedMs: 0 }, work);
  }

  /** Also checks for a stall, because a response may be read before the overdue step fires. */
  cancel(): void {
    this.#step?.timer.cancel();
    this.#endStep();
  }

  #wait({ leftMs, waitedMs }: { leftMs: number; waitedMs: number }, work: () => void): void {
    const { clock, after } = this.#options;
    const stepMs = Math.min(leftMs, Math.max(STEP_MS, waitedMs));
    const dueAtMs = clock() + stepMs;
    const timer = after(stepMs, () => {
      const { lateMs, isStall } = this.#endStep();
      const remainingMs = isStall ? Math.max(leftMs - stepMs, STEP_MS) : leftMs - stepMs - lateMs;
      if (remainingMs > 0) this.#wait({ leftMs: remainingMs, waitedMs: waitedMs + stepMs }, work);
      else work();
    });
    this.#step = { timer, dueAtMs };
  }

  #endStep(): { readonly lateMs: number; readonly isStall: boolean } {
    const { clock, deadlines } = this.#options;
    const nowMs = clock();
    const lateMs = Math.max(0, nowMs - (this.#step?.dueAtMs ?? nowMs));
    this.#step = null;
    const isStall = lateMs >= STALL_MS_MIN && this.#stalledMs + lateMs <= STALLED_MS_MAX;
    if (isStall) {
      this.#stalledMs += lateMs;
      for (const deadline of deadlines) deadline.exclude?.({ fromMs: nowMs - lateMs, toMs: nowMs });
    }
    return { lateMs, isStall };
  }
}

/**
 * Whether the clock stands still while code runs, as it does on Cloudflare to defeat timing attacks. Timers count from that
 * clock and never appear late, so a stall cannot be measured. The test takes a few milliseconds there: use it sparingly.
 */
export function isClockFrozen(clock: Clock): boolean {
  const startMs = clock();
  for (let reads = 0; reads < CLOCK_READS; reads += 1) if (clock() !== startMs) return false;
  return true;
}
