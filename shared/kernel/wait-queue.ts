/**
 * @module
 * A queue of callers that poll for their turn, because on Workers a request must not await another request's promise.
 *
 * A canceled request stops polling without notice, so an overdue waiter is dropped. But after a burst of computing, all
 * waiters are overdue. Two rules protect the live ones:
 * 1. A waiter judges the others by the time at which it last went to sleep. Timers that were due then have fired since.
 * 2. A waiter that was dropped anyway returns to its place with its next poll.
 */

/** The most keys with a queue. Beyond this number, the queues of the least recently written keys are forgotten. */
export const KEYS_MAX = 2_000;
export const POLL_MS_MAX = 100;
/** A waiter is dropped once it is this late. */
const LATE_MS_MAX = 100;

const TURN_TIMEOUT_FACTOR = 3;
const TURN_TIMEOUT_MS_MIN = 500;
export const TURN_TIMEOUT_MS_MAX = 2_500;
const INITIAL_TURN_ESTIMATE_MS = 500;

/** Returns how long waiters wait for work that last took `lastMs`, before they skip it. */
export function turnTimeoutMs(lastMs: number = INITIAL_TURN_ESTIMATE_MS): number {
  return Math.min(TURN_TIMEOUT_MS_MAX, Math.max(TURN_TIMEOUT_MS_MIN, TURN_TIMEOUT_FACTOR * lastMs));
}

export interface Waiter {
  /** Its place in the queue. */
  ticket: number;
  /** When it last went to sleep. */
  sleptAtMs: number;
  /** When it will next poll. */
  dueAtMs: number;
}

export function isOverdue(waiter: Waiter, asOfMs: number): boolean {
  return asOfMs - waiter.dueAtMs > LATE_MS_MAX;
}

export class WaitQueue<Member extends Waiter = Waiter> {
  readonly #members: Member[] = [];
  #tickets = 0;

  get size(): number {
    return this.#members.length;
  }

  nextTicket(): number {
    this.#tickets += 1;
    return this.#tickets;
  }

  /** Creates a waiter, which enters the queue with its first poll. */
  newWaiter(nowMs: number): Waiter {
    return { ticket: this.nextTicket(), sleptAtMs: Number.NEGATIVE_INFINITY, dueAtMs: nowMs };
  }

  /** Records that `me` is alive, and returns the first live member that is eligible. */
  poll(
    me: Member,
    nowMs: number,
    isEligible: (member: Member) => boolean = () => true,
  ): Member | undefined {
    const members = this.#members;
    me.dueAtMs = nowMs;
    if (!members.includes(me)) {
      const behind = members.findIndex(({ ticket }) => ticket > me.ticket);
      members.splice(behind < 0 ? members.length : behind, 0, me);
    }
    const isGone = (member: Member) => member !== me && isOverdue(member, me.sleptAtMs);
    for (;;) {
      const first = members.find((member) => isEligible(member) || isGone(member));
      if (!first || !isGone(first)) return first;
      this.remove(first);
    }
  }

  position(member: Member): number {
    return this.#members.indexOf(member);
  }

  behind({ ticket }: Member): readonly Member[] {
    return this.#members.filter((member) => member.ticket > ticket);
  }

  remove(member: Member): void {
    const position = this.position(member);
    if (position >= 0) this.#members.splice(position, 1);
  }
}
