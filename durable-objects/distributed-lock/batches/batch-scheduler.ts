/**
 * @module
 * Schedules the batches of pending steps, which go to all nodes simultaneously. Steps that arrive while requests are in
 * flight wait briefly for those to finish and are sent together, so a busy space needs few requests.
 *
 * The same moment matters to other Redlock clients. Some keep a node that they got alone, and then never get the others.
 */
import type { After } from "../../../shared/kernel/time.ts";

/** How long a step waits for others at most. */
const GATHER_MS_MAX = 10;

export class BatchScheduler {
  readonly #after: After;
  readonly #senders: (() => void)[] = [];
  #open = 0;
  #hasUrgent = false;
  #planned: ReturnType<After> | null = null;

  constructor(after: After) {
    this.#after = after;
  }

  /** Adds a node, whose waiting steps `send` sends. */
  join(send: () => void): void {
    this.#senders.push(send);
  }

  /** A step waits. Nobody but other Redlock clients waits for one that is not urgent. */
  wait(isUrgent: boolean): void {
    const isBeingSent = this.#hasUrgent && this.#open === 0;
    if (isBeingSent) return;
    this.#hasUrgent ||= isUrgent;
    // The same step is still to reach the other nodes.
    if (isUrgent && this.#open === 0) queueMicrotask(() => this.#send());
    else this.#planned ??= this.#after(GATHER_MS_MAX, () => this.#send());
  }

  began(): void {
    this.#open += 1;
  }

  ended(): void {
    this.#open -= 1;
    if (this.#open === 0 && this.#hasUrgent) this.#send();
  }

  #send(): void {
    this.#planned?.cancel();
    this.#planned = null;
    this.#hasUrgent = false;
    for (const send of this.#senders) send();
  }
}
