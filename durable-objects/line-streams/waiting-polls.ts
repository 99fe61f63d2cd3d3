/**
 * @module
 * Tracks the long polls that wait on one topic, and decides which of them should fetch and when.
 *
 * A waiter fetches messages itself, and calls `next` if there are none. It counts as fetching from the moment it
 * registers or is woken until it calls `next`, and as waiting otherwise.
 *
 * Invariants:
 * 1. After each wake-up of a group, at least one of its waiters starts a fetch. If a waiter is waiting, it is woken.
 *    Otherwise a fetching waiter, which may have fetched too early, is marked to fetch again when it returns.
 * 2. A marked waiter that leaves before its second fetch passes the wake-up to another waiter. The same applies to a
 *    waiter that never returns, which is removed after `FETCH_MS_MAX`.
 * 3. A wake-up wakes only one waiter per group. A waiter that finds more messages than it can take reports that, and
 *    the next waiter is woken. While `CONCURRENT_FETCHES_MAX` waiters of the group are fetching, one of them is marked
 *    instead. Otherwise a backlog would wake consumers faster than the store can serve them.
 * 4. A key change wakes all waiters of that key, but only as slots become free (`wakeup-throttle.ts`). Whenever a
 *    waiter is queued, other waiters are fetching and have timers, so the object cannot hibernate and lose the queue.
 */
import type { After, Timer } from "../../shared/kernel/time.ts";
import {
  type Registration,
  WAITERS_MAX,
  type WakeAction,
} from "../../shared/protocols/waiting/monitor.ts";
import { CONCURRENT_FETCHES_MAX, WakeupThrottle } from "./wakeup-throttle.ts";

/** Maximum time that a fetching waiter may take to return. */
export const FETCH_MS_MAX = 5_000;

interface Waiter {
  readonly group: string;
  readonly id: string;
  readonly consumer: string | undefined;
  /** Whether the waiter's consumer has been removed. */
  isDismissed: boolean;
  /** Resolves the waiter's pending `next` call. Null while the waiter is fetching. */
  resolveNext: ((wake: WakeAction) => void) | null;
  /** Whether the waiter must fetch again when it returns. */
  mustFetchAgain: boolean;
  /**
   * Like `mustFetchAgain`, but set when the watched key has changed. Every waiter of the key gets this flag, so a
   * departing waiter need not pass it to another.
   */
  hasChanged: boolean;
  /**
   * Whether the waiter was woken for a message that became due. If the waiter takes that message, another waiter must
   * fetch to find out when the next message is due.
   */
  wasDue: boolean;
  timer: Timer;
}

interface ScheduledWakeup {
  readonly atMs: number;
  readonly timer: Timer;
}

interface WaiterGroup {
  readonly waiters: Map<string, Waiter>;
  due: ScheduledWakeup | null;
}

export class WaitingPolls {
  readonly #after: After;
  readonly #clock: () => number;
  /** Waiters by group. */
  readonly #groups = new Map<string, WaiterGroup>();
  readonly #throttle = new WakeupThrottle<Waiter>();
  #size = 0;

  constructor(deps: { readonly after: After; readonly clock: () => number }) {
    this.#after = deps.after;
    this.#clock = deps.clock;
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Registers a waiter, which counts as fetching unless the result is `queued`. A waiter is queued only if `mayQueue`
   * is set.
   */
  register(group: string, id: string, consumer?: string, mayQueue = false): Registration {
    if (this.#size >= WAITERS_MAX) return "too_many_waiters";
    this.#remove(group, id);
    const waiterGroup = this.#groups.get(group) ?? { waiters: new Map(), due: null };
    this.#groups.set(group, waiterGroup);
    const waiter: Waiter = {
      group,
      id,
      consumer,
      isDismissed: false,
      resolveNext: null,
      mustFetchAgain: false,
      hasChanged: false,
      wasDue: false,
      timer: NO_TIMER,
    };
    waiterGroup.waiters.set(id, waiter);
    this.#size += 1;
    if (mayQueue && this.#throttle.isFull) {
      this.#startFetchTimeout(waiter);
      return "queued";
    }
    this.#startFetch(waiter);
    return "registered";
  }

  /**
   * Called when the waiter has fetched and found nothing. Resolves when it should fetch again, or after `waitMs`.
   *
   * @param waitMs null for a waiter that runs its own timer and calls `endWait`
   */
  next(
    group: string,
    id: string,
    waitMs: number | null,
    dueInMs: number | null,
  ): Promise<WakeAction> {
    const waiter = this.#groups.get(group)?.waiters.get(id);
    if (waiter === undefined || waiter.resolveNext !== null) return Promise.resolve("unknown");
    if (dueInMs !== null) this.due(group, dueInMs);
    if (waiter.isDismissed) return Promise.resolve("dismissed");
    const hasFetched = this.#throttle.isFetching(waiter);
    const mustFetch = waiter.mustFetchAgain || waiter.hasChanged;
    waiter.mustFetchAgain = false;
    waiter.hasChanged = false;
    if (mustFetch && hasFetched) {
      this.#startFetch(waiter);
      return Promise.resolve("look");
    }
    waiter.wasDue = false;
    waiter.timer.cancel();
    return new Promise((resolve) => {
      waiter.resolveNext = resolve;
      if (waitMs !== null) waiter.timer = this.#after(waitMs, () => this.endWait(group, id));
      if (hasFetched) this.#throttle.remove(waiter);
      else this.#throttle.enqueue(waiter);
      this.#admit();
    });
  }

  /** Ends a wait that has timed out. A waiter that is still queued fetches now, so that it does not miss the change. */
  endWait(group: string, id: string): void {
    const waiter = this.#groups.get(group)?.waiters.get(id);
    if (waiter?.resolveNext) this.#wake(waiter, this.#throttle.isQueued(waiter) ? "look" : "over");
  }

  /** Queues a fetch, because the value that the waiter read has expired. */
  expired(group: string, id: string): void {
    const waiter = this.#groups.get(group)?.waiters.get(id);
    if (waiter?.resolveNext) this.#throttle.enqueue(waiter);
    this.#admit();
  }

  consumerOf(group: string, id: string): string | undefined {
    return this.#groups.get(group)?.waiters.get(id)?.consumer;
  }

  /** Removes a waiter that has finished. If `hasMore` is set, wakes another waiter of its group. */
  done(group: string, id: string, hasMore: boolean): void {
    const waiter = this.#remove(group, id);
    if (hasMore || waiter?.mustFetchAgain || waiter?.wasDue) this.wakeOne(group);
    this.#admit();
  }

  /** Prevents this consumer's waiters from starting another fetch. They pass on their wake-ups when they finish. */
  dismiss(group: string, consumer: string): void {
    for (const waiter of this.#groups.get(group)?.waiters.values() ?? []) {
      if (waiter.consumer !== consumer) continue;
      waiter.isDismissed = true;
      this.#wake(waiter, "dismissed");
    }
  }

  /** Wakes one waiter, because there may be messages for the group. */
  wakeOne(group: string): void {
    const waiters = [...(this.#groups.get(group)?.waiters.values() ?? [])];
    const waiting = waiters.find(({ resolveNext }) => resolveNext !== null);
    const fetching = waiters.filter(({ resolveNext }) => resolveNext === null);
    const unmarked = fetching.find(({ mustFetchAgain }) => !mustFetchAgain);
    if (waiting !== undefined && fetching.length < CONCURRENT_FETCHES_MAX) this.#wake(waiting);
    else if (unmarked !== undefined) unmarked.mustFetchAgain = true;
  }

  /** Queues a fetch for every waiter of the group, because their key has changed. */
  wakeAll(group: string): void {
    for (const waiter of this.#groups.get(group)?.waiters.values() ?? []) {
      if (waiter.resolveNext === null) waiter.hasChanged = true;
      else this.#throttle.enqueue(waiter);
    }
    this.#admit();
  }

  /** Wakes one waiter of every group. */
  wakeOneOfEach(): void {
    for (const group of [...this.#groups.keys()]) this.wakeOne(group);
  }

  /** Schedules a wake-up for a message that is due in `dueInMs`. */
  due(group: string, dueInMs: number): void {
    const waiterGroup = this.#groups.get(group);
    if (waiterGroup === undefined) return;
    const atMs = this.#clock() + dueInMs;
    if (waiterGroup.due !== null && waiterGroup.due.atMs <= atMs) return;
    waiterGroup.due?.timer.cancel();
    const timer = this.#after(dueInMs, () => {
      waiterGroup.due = null;
      this.#wakeForDue(group, waiterGroup);
    });
    waiterGroup.due = { atMs, timer };
  }

  #wakeForDue(group: string, waiterGroup: WaiterGroup): void {
    const waiting = waiterGroup.waiters.values().find(({ resolveNext }) => resolveNext !== null);
    if (waiting !== undefined) waiting.wasDue = true;
    this.wakeOne(group);
  }

  /** Wakes queued waiters while slots are free. */
  #admit(): void {
    for (let next = this.#throttle.dequeue(); next !== undefined; next = this.#throttle.dequeue()) {
      this.#wake(next);
    }
  }

  #wake(waiter: Waiter, wake: WakeAction = "look"): void {
    const { resolveNext } = waiter;
    this.#startFetch(waiter);
    resolveNext?.(wake);
  }

  #startFetch(waiter: Waiter): void {
    waiter.resolveNext = null;
    this.#throttle.start(waiter);
    this.#startFetchTimeout(waiter);
  }

  #startFetchTimeout(waiter: Waiter): void {
    waiter.timer.cancel();
    waiter.timer = this.#after(FETCH_MS_MAX, () => this.done(waiter.group, waiter.id, true));
  }

  #remove(group: string, id: string): Waiter | undefined {
    const waiterGroup = this.#groups.get(group);
    const waiter = waiterGroup?.waiters.get(id);
    if (waiterGroup === undefined || waiter === undefined) return undefined;
    waiter.timer.cancel();
    waiter.resolveNext?.("over");
    waiterGroup.waiters.delete(id);
    this.#throttle.remove(waiter);
    this.#size -= 1;
    if (waiterGroup.waiters.size === 0) {
      waiterGroup.due?.timer.cancel();
      this.#groups.delete(group);
    }
    return waiter;
  }
}

const NO_TIMER = { cancel() {} };
