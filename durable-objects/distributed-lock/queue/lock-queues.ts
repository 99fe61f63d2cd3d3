/**
 * @module
 * All queues of a space, and who waits for whom in them.
 */

import type { After } from "../../../shared/kernel/time.ts";
import { LISTED_MAX } from "../../../shared/protocols/distributed-lock/limits.ts";
import { type CycleLink, cycleClosedBy } from "./deadlock-detector.ts";
import { LockQueue, type Waiter } from "./lock-queue.ts";

export interface WaitEdge {
  readonly owner: string;
  readonly waitsFor: string;
  readonly lock: string;
}

/** The owners of this space that hold a lock. */
type HoldersOf = (lock: string) => readonly string[];

/** Whether a waiter can share its lock with all who hold it or are before it. */
type HasRoom = (waiter: Waiter) => boolean;

export class LockQueues {
  /** Only locks that somebody waits for or is taking have a queue. */
  readonly #queues = new Map<string, LockQueue>();
  readonly #waitsOf = new Map<string, Set<Waiter>>();
  readonly #after: After;
  readonly #holdersOf: HoldersOf;
  readonly #hasRoom: HasRoom;
  #waiting = 0;

  constructor(after: After, holdersOf: HoldersOf, hasRoom: HasRoom) {
    this.#after = after;
    this.#holdersOf = holdersOf;
    this.#hasRoom = hasRoom;
  }

  get waiting(): number {
    return this.#waiting;
  }

  locks(): readonly string[] {
    return [...this.#queues.keys()];
  }

  of(lock: string): LockQueue | undefined {
    return this.#queues.get(lock);
  }

  open(lock: string): LockQueue {
    const queue = this.#queues.get(lock) ?? new LockQueue(this.#after);
    this.#queues.set(lock, queue);
    return queue;
  }

  close(lock: string): void {
    this.#queues.get(lock)?.sleep();
    this.#queues.delete(lock);
  }

  /** Adds a waiter to the queue of its lock, at its place by arrival. */
  add(waiter: Waiter): void {
    const { owner } = waiter;
    this.open(waiter.lock).add(waiter);
    this.#waiting += 1;
    // A request without `waitMs` is answered in a moment, so it cannot be part of a deadlock.
    if (waiter.asked.waitMs === 0) return;
    const waits = this.#waitsOf.get(owner) ?? new Set();
    this.#waitsOf.set(owner, waits.add(waiter));
    const crossing = waits.size === 2 ? waits : [waiter];
    if (waits.size > 1) for (const wait of crossing) this.#queues.get(wait.lock)?.cross(wait);
  }

  /** Moves a waiter to an earlier place: of several calls of one request, the first one decides. */
  moveUp(waiter: Waiter, arrivedAtMs: number): void {
    if (arrivedAtMs >= waiter.arrivedAtMs || this.remove(waiter) === null) return;
    waiter.arrivedAtMs = arrivedAtMs;
    this.add(waiter);
  }

  /** Removes a waiter, and returns its place, counted from 1; null when it is not in a queue. */
  remove(waiter: Waiter): number | null {
    const place = this.#queues.get(waiter.lock)?.remove(waiter) ?? null;
    if (place === null) return null;
    this.#waiting -= 1;
    const waits = this.#waitsOf.get(waiter.owner);
    if (!waits?.delete(waiter)) return place;
    const crossing = waits.size === 1 ? [waiter, ...waits] : [waiter];
    if (waits.size > 0) for (const wait of crossing) this.#queues.get(wait.lock)?.crossNoMore(wait);
    else this.#waitsOf.delete(waiter.owner);
    return place;
  }

  /** The waiters for whom a lock is reserved. */
  reserved(): readonly Waiter[] {
    const taking = [...this.#queues.values()].flatMap((queue) => queue.taking ?? []);
    return taking.filter(({ isReserved }) => isReserved);
  }

  /** The cycle that a waiter closes, which must be in its queue already; null when there is none. */
  cycleOf(waiter: Waiter): readonly CycleLink[] | null {
    const places = new Map<string, number>();
    const graph = {
      blockersOf: (wait: Waiter) => this.#blockersOf(wait, places),
      waitsOf: (owner: string) => [...(this.#waitsOf.get(owner) ?? [])],
    };
    // Those behind the new waiter now depend on everything that its owner waits for.
    for (const wait of [waiter, ...graph.waitsOf(waiter.owner)]) {
      const cycle = cycleClosedBy(wait, graph);
      if (cycle !== null) return cycle;
    }
    return null;
  }

  /**
   * The owners that a waiter waits for: the holders, and those before it in the queue. Owners that wait for nothing
   * else are left out, as whatever blocks them blocks this waiter too. Of several holders each one counts, although the end
   * of one lease may be enough: so no deadlock is missed, whichever ends.
   *
   * @param places how far the search has come in each queue, so that it looks at each waiter only once
   */
  #blockersOf(wait: Waiter, places: Map<string, number>): readonly string[] {
    const { lock } = wait;
    if (this.#hasRoom(wait)) return [];
    const blockers = places.has(lock) ? [] : [...this.#holdersOf(lock)];
    const crossing = this.#queues.get(lock)?.crossing ?? [];
    let place = places.get(lock) ?? 0;
    for (; crossing[place]?.isBefore(wait); place += 1) {
      blockers.push(crossing[place]?.owner ?? "");
    }
    places.set(lock, place);
    return blockers;
  }

  edges(): readonly WaitEdge[] {
    const edges: WaitEdge[] = [];
    for (const [lock, { waiters }] of this.#queues) {
      const holders = this.#holdersOf(lock);
      for (const { owner } of waiters.slice(0, LISTED_MAX / (holders.length || 1))) {
        for (const waitsFor of holders) edges.push({ owner, waitsFor, lock });
      }
      if (edges.length >= LISTED_MAX) break;
    }
    return edges.slice(0, LISTED_MAX);
  }
}
