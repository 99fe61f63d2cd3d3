/**
 * @module
 * Keeps an event of the store's object within the Free plan's subrequests: 50 to Redis, and 1,000 to R2 and other objects.
 * Every call and every alarm is a new event, and work that is still running then counts toward that one.
 * The outbox and the cache of R2 share this budget.
 *
 * A store makes all its requests itself, so it counts them against fixed limits. A consumer's object runs handlers whose
 * requests it cannot count, so its `SubrequestBudget` instead learns how many calls fit into an alarm.
 */

/** A call to Redis can take two requests while Redis is failing, and two more if it has to load its script. */
const CALLS_MAX = 20;
/** Three running sends need up to four calls each, for a new topic. Nothing else starts once only those are left. */
const RESERVED_CALLS = 12;
/** Each send also calls every consumer group's object twice. */
const SENDS_MAX = 9;

export class RequestBudget {
  #calls = 0;
  #sends = 0;
  #isSending = false;
  /** What the object's constructor starts belongs to the event that has woken it. */
  #isFirstEvent = true;
  #isSharedEvent = false;

  /** @param isSending whether the event may send messages. Otherwise, the cache of R2 may use up the subrequests */
  renew(isSending: boolean): void {
    if (!this.#isFirstEvent && !this.#isSharedEvent) {
      this.#calls = 0;
      this.#sends = 0;
      this.#isSending = false;
    }
    this.#isFirstEvent = false;
    this.#isSending ||= isSending;
  }

  /** Begins one event for all the calls that `start` makes before it returns. */
  share<Result>(start: () => Result): Result {
    this.renew(false);
    this.#isSharedEvent = true;
    try {
      return start();
    } finally {
      this.#isSharedEvent = false;
    }
  }

  get #isLow(): boolean {
    return this.#calls > CALLS_MAX - RESERVED_CALLS;
  }

  /** Counts a new send, or returns false if it must wait for the next event. */
  takeSend(): boolean {
    this.#isSending = true;
    if (this.#isLow || this.#sends >= SENDS_MAX) return false;
    this.#sends += 1;
    return true;
  }

  /** Counts a running send's call to Redis, or returns false if it must not be made. */
  takeSendCall(): boolean {
    this.#calls += 1;
    return this.#calls <= CALLS_MAX;
  }

  /** Counts a call to the cache in Redis, or returns false if the cache must be bypassed. */
  takeCacheCall(): boolean {
    if (this.#isSending && this.#isLow) return false;
    this.#calls += 1;
    return true;
  }
}
