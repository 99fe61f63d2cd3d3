/**
 * @module
 * Schedules batches of pending steps, and sends them to all nodes simultaneously. Steps that arrive while requests are
 * in flight wait briefly for those requests to finish and are then sent together, so a busy space needs few requests.
 *
 * Sending simultaneously matters for other Redlock clients: after a split vote, some of them hold on to the single node
 * that they won, and then never acquire the other nodes.
 */
import type { After } from "../../../shared/kernel/time.ts";

/** The longest time that a step waits for its batch to be sent. */
const GATHER_MS_MAX = 10;

export class BatchScheduler {
  readonly #after: After;
  readonly #senders: (() => void)[] = [];
  #open = 0;
  #hasUrgent = false;
  #timer: ReturnType<After> | null = null;

  constructor(after: After) {
    this.#after = after;
  }

  /** Registers a node. `send` sends the node's pending steps. */
  join(send: () => void): void {
    this.#senders.push(send);
  }

  /** Schedules a send for a new pending step. A step is not urgent if only other Redlock clients depend on it. */
  wait(isUrgent: boolean): void {
    const isBeingSent = this.#hasUrgent && this.#open === 0;
    if (isBeingSent) return;
    this.#hasUrgent ||= isUrgent;
    // Deferred by a microtask, so that the same step is first queued for the other nodes.
    if (isUrgent && this.#open === 0) queueMicrotask(() => this.#send());
    else this.#timer ??= this.#after(GATHER_MS_MAX, () => this.#send());
  }

  began(): void {
    this.#open += 1;
  }

  ended(): void {
    this.#open -= 1;
    if (this.#open === 0 && this.#hasUrgent) this.#send();
  }

  #send(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#hasUrgent = false;
    for (const send of this.#senders) send();
  }
}
