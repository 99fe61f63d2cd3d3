/**
 * @module
 * All queues of a space, and the wait-for graph that they form.
 */

import type { After } from "../../../shared/kernel/time.ts";
import { LISTED_WAITERS_MAX } from "../../../shared/protocols/distributed-lock/limits.ts";
import { type CycleLink, findCycleClosedBy } from "./deadlock-detector.ts";
import { LockQueue, type Waiter } from "./lock-queue.ts";

export interface WaitEdge {
  readonly owner: string;
  readonly waitsFor: string;
  readonly lock: string;
}

/** Returns the owners in this space that hold a lock. */
type GetHolders = (lock: string) => readonly string[];

/** Whether a waiter can share its lock with all holders and all waiters ahead of it. */
type HasRoom = (waiter: Waiter) => boolean;

export class LockQueues {
  /** A lock has a queue only while it has waiters or is being acquired. */
  readonly #queues = new Map<string, LockQueue>();
  readonly #waitsByOwner = new Map<string, Set<Waiter>>();
  readonly #after: After;
  readonly #getHolders: GetHolders;
  readonly #hasRoom: HasRoom;
  #waiterCount = 0;

  constructor(after: After, getHolders: GetHolders, hasRoom: HasRoom) {
    this.#after = after;
    this.#getHolders = getHolders;
    this.#hasRoom = hasRoom;
  }

  get waiting(): number {
    return this.#waiterCount;
  }

  /** Unlike `waiting`, this includes a waiter whose turn has come, but whose lock has not been granted yet. */
  hasWaiters(): boolean {
    return this.#waiterCount > 0 || this.#queues.values().some(({ taking }) => taking?.hasWaited);
  }

  locks(): readonly string[] {
    return [...this.#queues.keys()];
  }

  of(lock: string): LockQueue | undefined {
    return this.#queues.get(lock);
  }

  open(lock: string): LockQueue {
    return this.#queues.getOrInsertComputed(lock, () => new LockQueue(this.#after));
  }

  close(lock: string): void {
    this.#queues.get(lock)?.sleep();
    this.#queues.delete(lock);
  }

  /** Inserts a waiter into its lock's queue, in arrival order. */
  add(waiter: Waiter): void {
    const { owner } = waiter;
    this.open(waiter.lock).add(waiter);
    this.#waiterCount += 1;
    // A request with a `waitMs` of 0 returns immediately, so it cannot be part of a deadlock.
    if (waiter.params.waitMs === 0) return;
    const waits = this.#waitsByOwner.getOrInsert(owner, new Set()).add(waiter);
    const multiWaitWaiters = waits.size === 2 ? waits : [waiter];
    if (waits.size > 1)
      for (const wait of multiWaitWaiters) this.#queues.get(wait.lock)?.markCrossing(wait);
  }

  /**
   * Moves a waiter to an earlier position. If a request has several calls, the earliest call determines its position.
   */
  moveUp(waiter: Waiter, arrivedAtMs: number): void {
    if (arrivedAtMs >= waiter.arrivedAtMs || this.remove(waiter) === null) return;
    waiter.arrivedAtMs = arrivedAtMs;
    this.add(waiter);
  }

  /** Removes a waiter, and returns its 1-based position, or null if it is not in a queue. */
  remove(waiter: Waiter): number | null {
    const position = this.#queues.get(waiter.lock)?.remove(waiter) ?? null;
    if (position === null) return null;
    this.#waiterCount -= 1;
    const waits = this.#waitsByOwner.get(waiter.owner);
    if (!waits?.delete(waiter)) return position;
    const multiWaitWaiters = waits.size === 1 ? [waiter, ...waits] : [waiter];
    if (waits.size > 0)
      for (const wait of multiWaitWaiters) this.#queues.get(wait.lock)?.unmarkCrossing(wait);
    else this.#waitsByOwner.delete(waiter.owner);
    return position;
  }

  /** Returns the waiters that have a reservation on a lock. */
  reserved(): readonly Waiter[] {
    const acquiringWaiters = [...this.#queues.values()].flatMap((queue) => queue.taking ?? []);
    return acquiringWaiters.filter(({ isReserved }) => isReserved);
  }

  /** Returns the cycle that a waiter closes, or null if there is none. The waiter must already be in its queue. */
  findCycle(waiter: Waiter): readonly CycleLink[] | null {
    const positions = new Map<string, number>();
    const graph = {
      getBlockers: (wait: Waiter) => this.#getBlockers(wait, positions),
      getWaits: (owner: string) => [...(this.#waitsByOwner.get(owner) ?? [])],
    };
    // The waiters behind the new waiter now depend on everything that its owner waits for.
    for (const wait of [waiter, ...graph.getWaits(waiter.owner)]) {
      const cycle = findCycleClosedBy(wait, graph);
      if (cycle !== null) return cycle;
    }
    return null;
  }

  /**
   * Returns the owners that block a waiter: the holders, and the owners ahead of it in the queue. Queued owners that
   * wait for no other lock are omitted, because whatever blocks them also blocks this waiter. All holders of a shared
   * lock count as blockers, although the end of one lease may suffice, so that no deadlock is missed.
   *
   * @param positions how far the search has advanced in each queue, so that it visits each waiter only once
   */
  #getBlockers(wait: Waiter, positions: Map<string, number>): readonly string[] {
    const { lock } = wait;
    if (this.#hasRoom(wait)) return [];
    const blockers = positions.has(lock) ? [] : [...this.#getHolders(lock)];
    const multiWaitWaiters = this.#queues.get(lock)?.crossing ?? [];
    let position = positions.get(lock) ?? 0;
    for (; multiWaitWaiters[position]?.isBefore(wait); position += 1) {
      blockers.push(multiWaitWaiters[position]?.owner ?? "");
    }
    positions.set(lock, position);
    return blockers;
  }

  edges(): readonly WaitEdge[] {
    const edges: WaitEdge[] = [];
    for (const [lock, { waiters }] of this.#queues) {
      const holders = this.#getHolders(lock);
      for (const { owner } of waiters.slice(0, LISTED_WAITERS_MAX / (holders.length || 1))) {
        for (const waitsFor of holders) edges.push({ owner, waitsFor, lock });
      }
      if (edges.length >= LISTED_WAITERS_MAX) break;
    }
    return edges.slice(0, LISTED_WAITERS_MAX);
  }
}
