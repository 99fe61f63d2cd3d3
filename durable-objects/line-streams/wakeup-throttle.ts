/**
 * @module
 * Limits how many waiters read their store at once, so that one change of a watched key does not cause a thundering herd.
 * The next waiter is admitted when one finishes, so the pace follows what the Workers and the store can handle.
 *
 * Within a group the order is first in, first out. Groups take turns: a popular key does not hold up the others.
 */

/** Maximum number of concurrent fetches. Further waiters are queued. */
export const CONCURRENT_FETCHES_MAX = 32;

export class WakeupThrottle<Waiter extends { readonly group: string }> {
  readonly #fetching = new Set<Waiter>();
  /** Queues by group, in round-robin order. No queue is empty. */
  readonly #queued = new Map<string, Set<Waiter>>();

  get isFull(): boolean {
    return this.#fetching.size >= CONCURRENT_FETCHES_MAX;
  }

  isFetching(waiter: Waiter): boolean {
    return this.#fetching.has(waiter);
  }

  isQueued(waiter: Waiter): boolean {
    return this.#queued.get(waiter.group)?.has(waiter) ?? false;
  }

  /** Adds a waiter to its group's queue. A waiter that is already queued keeps its position. */
  enqueue(waiter: Waiter): void {
    this.#queued.getOrInsert(waiter.group, new Set()).add(waiter);
  }

  /** Dequeues the next waiter. Returns undefined if the queue is empty or no slot is free. */
  dequeue(): Waiter | undefined {
    const [first] = this.#queued;
    if (first === undefined || this.isFull) return undefined;
    const [group, queue] = first;
    const [waiter] = queue;
    if (waiter !== undefined) queue.delete(waiter);
    this.#queued.delete(group);
    if (queue.size > 0) this.#queued.set(group, queue);
    return waiter;
  }

  /** Gives the waiter a slot, even if none is free. */
  start(waiter: Waiter): void {
    this.remove(waiter);
    this.#fetching.add(waiter);
  }

  /** Frees the waiter's slot, or removes the waiter from the queue. */
  remove(waiter: Waiter): void {
    this.#fetching.delete(waiter);
    const queue = this.#queued.get(waiter.group);
    queue?.delete(waiter);
    if (queue?.size === 0) this.#queued.delete(waiter.group);
  }
}
