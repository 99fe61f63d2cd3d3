/**
 * @module
 * Deterministic simulation: real asynchronous code runs on a simulated clock, and the same seed always gives the same
 * run.
 *
 * The code under test gets `clock`, `sleep` and `random` from the simulation and makes calls only through the simulated
 * network (`network.ts`). The next event runs only when all code is blocked, and time passes only between events.
 *
 * The code under test must not await anything that takes real time, and must not use another source of random numbers.
 */
import { assert } from "../../kernel/assert.ts";
import { seededRandom } from "../../kernel/seeded-random.ts";
import type { Clock, Random, Sleep } from "../../kernel/time.ts";

interface Event {
  readonly atMs: number;
  /** Events with the same time run in the order in which they were scheduled. */
  readonly order: number;
  readonly action: () => void;
}

/** Runs a callback once the microtask queue has drained, like Node's `setImmediate`. */
export type OnIdle = (callback: () => void) => unknown;

/** Nonzero, because the code under test may use 0 to mean "never". */
const START_MS = 1_000_000;

/** After this many events, the code under test is assumed to be in an infinite loop. */
const EVENTS_MAX = 1_000_000;

export class Simulation {
  readonly random: Random;
  readonly #onIdle: OnIdle;
  readonly #events: Event[] = [];
  #nowMs = START_MS;
  #scheduled = 0;

  constructor(seed: number, onIdle: OnIdle) {
    this.random = seededRandom(seed);
    this.#onIdle = onIdle;
  }

  /** The true simulated time, without clock skew. */
  readonly clock: Clock = () => this.#nowMs;

  readonly sleep: Sleep = (ms) => new Promise((resolve) => this.after(ms, resolve));

  /** Returns a random integer between `min` and `max`, inclusive. */
  between(min: number, max: number): number {
    return min + Math.floor(this.random() * (max - min + 1));
  }

  chance(probability: number): boolean {
    return this.random() < probability;
  }

  pick<Item>(items: readonly Item[]): Item {
    assert(items.length > 0, "the list to pick from is not empty");
    return items[Math.floor(this.random() * items.length)] as Item;
  }

  after(ms: number, action: () => void): void {
    this.#push({ atMs: this.#nowMs + Math.max(0, ms), order: this.#scheduled++, action });
  }

  /** Advances time until `work` settles, and returns its result. Later events are not run. */
  async run<Result>(work: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const settled = () => {
      isSettled = true;
    };
    work.then(settled, settled);
    for (let events = 0; ; events += 1) {
      await new Promise<void>((resolve) => this.#onIdle(() => resolve()));
      if (isSettled) return await work;
      const event = this.#pop();
      assert(
        event !== undefined,
        "Simulation deadlocked: the code is waiting, but no event is scheduled. Await only the simulation's sleep and network.",
      );
      assert(
        events < EVENTS_MAX,
        "The simulation did not finish within a million events. Look for an endless retry or polling loop.",
      );
      this.#nowMs = event.atMs;
      event.action();
    }
  }

  /** `#events` is a binary min-heap, ordered by time and then by `order`. */
  #push(event: Event): void {
    const events = this.#events;
    let at = events.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = events[parent] as Event;
      if (!isBefore(event, above)) break;
      events[at] = above;
      at = parent;
    }
    events[at] = event;
  }

  #pop(): Event | undefined {
    const events = this.#events;
    const first = events[0];
    const last = events.pop();
    if (last === undefined || events.length === 0) return first;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= events.length) break;
      const right = events[child + 1];
      if (right !== undefined && isBefore(right, events[child] as Event)) child += 1;
      const below = events[child] as Event;
      if (!isBefore(below, last)) break;
      events[at] = below;
      at = child;
    }
    events[at] = last;
    return first;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
