/**
 * @module
 * Lets a `handleAll` group wait for a destination that has asked for a delay. The group keeps its batch meanwhile, so
 * the wait costs no delivery, a search keeps its place, and the backlog stays untouched.
 *
 * A destination that asks for one delay after another is down rather than busy. The group then stops waiting, and its
 * deliveries count, until a call ends in any other way.
 */
import { RETRY_AFTER_JITTER } from "../../../shared/client/patterns/line-streams/retry-delay.ts";
import { pause } from "../../../shared/client/platform/abortable.ts";

/** Waits in a row. Other clients may share the limit, and take many of its windows. */
export const WAITS_MAX = 20;
/** The total of those waits: five minutes, plus jitter. The object stays awake for them. */
export const WAITED_MS_MAX: number = 300_000 * (1 + RETRY_AFTER_JITTER);
/** Replaces a delay that is invalid or 0. A header counts whole seconds, so it may have been rounded down. */
export const FALLBACK_DELAY_MS = 1_000;
/** Even if they are skipped, the waits in a row outlast a limit per second. */
const WAIT_MS_MIN = 50;

export class RateLimitWait {
  #waits = 0;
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

  /** Starts a wait, or returns null if it would exceed the bounds. */
  start(requestedMs: number): Promise<unknown> | null {
    const delayMs = requestedMs || FALLBACK_DELAY_MS;
    if (this.#waits === WAITS_MAX || this.#waitedMs + delayMs > WAITED_MS_MAX) return null;
    this.#waits += 1;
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
    this.#waits = 0;
    this.#waitedMs = 0;
  }
}
