/**
 * @module
 * The long polls waiting on one topic: which of them has to fetch, and when.
 *
 * A waiter fetches messages itself, and returns here if there are none. It is `looking` from the moment when it
 * registers or is woken until it returns, and `waiting` in between.
 *
 * Invariants:
 *
 * 1. After each wake-up of a group, at least one of its waiters starts a fetch. One that is waiting is woken. If there
 *    is none, one that is `looking` may have fetched too early, and is told to fetch again when it returns.
 * 2. A waiter that leaves before such a second fetch passes it on to another one. So does a waiter that never returns:
 *    it is removed after `LOOK_MS_MAX`.
 * 3. A wake-up wakes one waiter of a group, not all. A waiter that finds more than it can take says so, and the next
 *    one is woken. While `LOOKS_AT_ONCE_MAX` of the group are fetching, one of those takes the wake-up instead:
 *    otherwise a backlog would wake consumers faster than the store can serve them.
 * 4. A change of a key wakes all its waiters, but only as slots become free (`wakeup-throttle.ts`). While one is
 *    queued, others are fetching and have timers, so the object does not hibernate and lose the queue.
 */
import type { After, Timer } from "../../shared/kernel/time.ts";
import {
  type Registration,
  WAITERS_MAX,
  type Wake,
} from "../../shared/protocols/waiting/monitor.ts";
import { LOOKS_AT_ONCE_MAX, WakeupThrottle } from "./wakeup-throttle.ts";

/** How long a waiter that is looking may take to come back. */
export const LOOK_MS_MAX = 5_000;

interface Waiter {
  readonly group: string;
  readonly id: string;
  readonly consumer: string | undefined;
  /** Its consumer was removed. */
  isDismissed: boolean;
  /** Answers its call of `next`; null while it is looking. */
  answer: ((wake: Wake) => void) | null;
  /** It has to look once more when it comes back. */
  mustLookAgain: boolean;
  /** The same, because its key has changed. Every waiter of the key is told, so this is not passed on. */
  hasChanged: boolean;
  /** It was woken because a message was due. If it takes that one, another waiter has to find out when the next is due. */
  wasDue: boolean;
  timer: Timer;
}

interface Due {
  readonly atMs: number;
  readonly timer: Timer;
}

interface Room {
  readonly waiters: Map<string, Waiter>;
  due: Due | null;
}

export class WaitingPolls {
  readonly #after: After;
  readonly #clock: () => number;
  /** By group. */
  readonly #rooms = new Map<string, Room>();
  readonly #looks = new WakeupThrottle<Waiter>();
  #size = 0;

  constructor(parts: { readonly after: After; readonly clock: () => number }) {
    this.#after = parts.after;
    this.#clock = parts.clock;
  }

  get size(): number {
    return this.#size;
  }

  /** From now on the waiter counts as looking, unless it is `queued`. Only one that `mayQueue` can be. */
  register(group: string, id: string, consumer?: string, mayQueue = false): Registration {
    if (this.#size >= WAITERS_MAX) return "too_many_waiters";
    this.#remove(group, id);
    const room = this.#rooms.get(group) ?? { waiters: new Map(), due: null };
    this.#rooms.set(group, room);
    const waiter: Waiter = {
      group,
      id,
      consumer,
      isDismissed: false,
      answer: null,
      mustLookAgain: false,
      hasChanged: false,
      wasDue: false,
      timer: NEVER,
    };
    room.waiters.set(id, waiter);
    this.#size += 1;
    if (mayQueue && this.#looks.isFull) {
      this.#expectBack(waiter);
      return "queued";
    }
    this.#startLook(waiter);
    return "registered";
  }

  /**
   * The waiter has looked and found nothing. Resolves when it has to look again, or after `waitMs`.
   *
   * @param waitMs null for a waiter that has its own timer, and calls `endWait`
   */
  next(group: string, id: string, waitMs: number | null, dueInMs: number | null): Promise<Wake> {
    const waiter = this.#rooms.get(group)?.waiters.get(id);
    if (waiter === undefined || waiter.answer !== null) return Promise.resolve("unknown");
    if (dueInMs !== null) this.due(group, dueInMs);
    if (waiter.isDismissed) return Promise.resolve("dismissed");
    const hasLooked = this.#looks.isLooking(waiter);
    const mustLook = waiter.mustLookAgain || waiter.hasChanged;
    waiter.mustLookAgain = false;
    waiter.hasChanged = false;
    if (mustLook && hasLooked) {
      this.#startLook(waiter);
      return Promise.resolve("look");
    }
    waiter.wasDue = false;
    waiter.timer.cancel();
    return new Promise((resolve) => {
      waiter.answer = resolve;
      if (waitMs !== null) waiter.timer = this.#after(waitMs, () => this.endWait(group, id));
      if (hasLooked) this.#looks.remove(waiter);
      else this.#looks.enqueue(waiter);
      this.#admit();
    });
  }

  /** The time of a waiter is over. One that is still queued looks now, or it would miss the change. */
  endWait(group: string, id: string): void {
    const waiter = this.#rooms.get(group)?.waiters.get(id);
    if (waiter?.answer) this.#wake(waiter, this.#looks.isQueued(waiter) ? "look" : "over");
  }

  /** The value that the waiter has read has expired: it looks in its turn. */
  expired(group: string, id: string): void {
    const waiter = this.#rooms.get(group)?.waiters.get(id);
    if (waiter?.answer) this.#looks.enqueue(waiter);
    this.#admit();
  }

  consumerOf(group: string, id: string): string | undefined {
    return this.#rooms.get(group)?.waiters.get(id)?.consumer;
  }

  /** The waiter has ended. With `hasMore` another one of its group is woken. */
  done(group: string, id: string, hasMore: boolean): void {
    const waiter = this.#remove(group, id);
    if (hasMore || waiter?.mustLookAgain || waiter?.wasDue) this.wakeOne(group);
    this.#admit();
  }

  /** The waiters of this consumer begin no further look. They pass on their wake-ups when they are done. */
  dismiss(group: string, consumer: string): void {
    for (const waiter of this.#rooms.get(group)?.waiters.values() ?? []) {
      if (waiter.consumer !== consumer) continue;
      waiter.isDismissed = true;
      this.#wake(waiter, "dismissed");
    }
  }

  /** There may be messages for the group. */
  wakeOne(group: string): void {
    const waiters = [...(this.#rooms.get(group)?.waiters.values() ?? [])];
    const waiting = waiters.find(({ answer }) => answer !== null);
    const looking = waiters.filter(({ answer }) => answer === null);
    const untold = looking.find(({ mustLookAgain }) => !mustLookAgain);
    if (waiting !== undefined && looking.length < LOOKS_AT_ONCE_MAX) this.#wake(waiting);
    else if (untold !== undefined) untold.mustLookAgain = true;
  }

  /** Each waiter of the group has to look, in its turn: their key has changed. */
  wakeAll(group: string): void {
    for (const waiter of this.#rooms.get(group)?.waiters.values() ?? []) {
      if (waiter.answer === null) waiter.hasChanged = true;
      else this.#looks.enqueue(waiter);
    }
    this.#admit();
  }

  /** There may be messages for every group. */
  wakeOneOfEach(): void {
    for (const group of [...this.#rooms.keys()]) this.wakeOne(group);
  }

  /** There will be a message for the group in `dueInMs`. */
  due(group: string, dueInMs: number): void {
    const room = this.#rooms.get(group);
    if (room === undefined) return;
    const atMs = this.#clock() + dueInMs;
    if (room.due !== null && room.due.atMs <= atMs) return;
    room.due?.timer.cancel();
    const timer = this.#after(dueInMs, () => {
      room.due = null;
      this.#wakeForDue(group, room);
    });
    room.due = { atMs, timer };
  }

  #wakeForDue(group: string, room: Room): void {
    const waiting = [...room.waiters.values()].find(({ answer }) => answer !== null);
    if (waiting !== undefined) waiting.wasDue = true;
    this.wakeOne(group);
  }

  /** Wakes queued waiters while slots are free. */
  #admit(): void {
    for (let next = this.#looks.dequeue(); next !== undefined; next = this.#looks.dequeue()) {
      this.#wake(next);
    }
  }

  #wake(waiter: Waiter, wake: Wake = "look"): void {
    const { answer } = waiter;
    this.#startLook(waiter);
    answer?.(wake);
  }

  #startLook(waiter: Waiter): void {
    waiter.answer = null;
    this.#looks.start(waiter);
    this.#expectBack(waiter);
  }

  #expectBack(waiter: Waiter): void {
    waiter.timer.cancel();
    waiter.timer = this.#after(LOOK_MS_MAX, () => this.done(waiter.group, waiter.id, true));
  }

  #remove(group: string, id: string): Waiter | undefined {
    const room = this.#rooms.get(group);
    const waiter = room?.waiters.get(id);
    if (room === undefined || waiter === undefined) return undefined;
    waiter.timer.cancel();
    waiter.answer?.("over");
    room.waiters.delete(id);
    this.#looks.remove(waiter);
    this.#size -= 1;
    if (room.waiters.size === 0) {
      room.due?.timer.cancel();
      this.#rooms.delete(group);
    }
    return waiter;
  }
}

const NEVER = { cancel() {} };
