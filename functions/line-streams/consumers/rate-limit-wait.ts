/**
 * @module
 * Lets a `handleAll` group wait for a destination that has asked for a delay. The group keeps its batch meanwhile, so
 * the wait costs no delivery, a search keeps its place, and the backlog stays untouched.
 *
 * A destination that asks for nothing but delays for five minutes is down rather than busy. The group then stops waiting,
 * and its deliveries count, until a call ends in any other way.
 */
import { RETRY_AFTER_JITTER } from "../../../shared/client/patterns/line-streams/retry-delay.ts";
import { pause } from "../../../shared/client/platform/abortable.ts";

/** The total of the waits in a row: five minutes, plus jitter. The object stays awake for them. */
export const WAITED_MS_MAX: number = 300_000 * (1 + RETRY_AFTER_JITTER);
/** Replaces a delay that is invalid or 0. A header counts whole seconds, so it may have been rounded down. */
export const FALLBACK_DELAY_MS = 1_000;
/** Applies even to a wait that is skipped. */
const WAIT_MS_MIN = 50;
/** A delay may be only a guess at the limit's window, so each wait is at least this share of those before it. */
const GROWTH = 1 / 4;
const GROWN_MS_MAX = 30_000;

export class RateLimitWait {
  #waitedMs = 0;
  #skipController: AbortController | undefined;

  /** Whether the destination is known to have a rate limit. */
  get hasWaited(): boolean {
    return this.#skipController !== undefined;
  }

  /** The total of the waits in a row, including the current one. */
  get waitedMs(): number {
    return this.#waitedMs;
  }

  /** Starts a wait, or returns null if it would exceed the total. */
  start(requestedMs: number): Promise<unknown> | null {
    const grownMs = Math.min(GROWN_MS_MAX, GROWTH * this.#waitedMs);
    const delayMs = Math.max(requestedMs || FALLBACK_DELAY_MS, grownMs, WAIT_MS_MIN);
    if (this.#waitedMs + delayMs > WAITED_MS_MAX) return null;
    this.#waitedMs += delayMs;
    this.#skipController = new AbortController();
    return Promise.all([pause(WAIT_MS_MIN), pause(delayMs, this.#skipController.signal)]);
  }

  /** Ends the current wait, if any. */
  skip(): void {
    this.#skipController?.abort();
  }

  /** Call when a call has ended without asking for a delay. */
  reset(): void {
    this.#waitedMs = 0;
  }
}
