/**
 * @module
 * Alarms that a test rings, and their clock. They follow two rules of Cloudflare, which the local runtime hides because
 * its clock keeps running:
 *
 * 1. A handler starts at exactly its alarm's time, unless that has passed. The clock then stands still, except for timers.
 * 2. An alarm that is set for the running alarm's own time stays set, and never fires.
 */
const machineNow = Date.now;
const machineSetTimeout = globalThis.setTimeout;

export class ExactAlarms {
  /** How far the clock is ahead of the machine's. */
  aheadMs = 0;
  /** By object name, like `#rungAtMs`. */
  readonly #setForMs = new Map<string, number>();
  readonly #rungAtMs = new Map<string, number>();
  /** The machine's time at which the clock stands while handlers run. */
  #stoppedAtMs = 0;
  #handlers = 0;

  /** Replaces `Date.now`. */
  readonly now = (): number =>
    (this.#handlers > 0 ? this.#stoppedAtMs : machineNow()) + this.aheadMs;

  /** Replaces `setTimeout`. */
  readonly setTimeout = (run: () => void, ms = 0) => {
    const dueAtMs = this.now() - this.aheadMs + ms;
    return machineSetTimeout(() => {
      this.#stoppedAtMs = Math.max(this.#stoppedAtMs, Math.min(dueAtMs, machineNow()));
      run();
    }, ms);
  };

  get(name: string): number | null {
    return this.#setForMs.get(name) ?? null;
  }

  set(name: string, atMs: number): void {
    this.#setForMs.set(name, Math.max(atMs, this.now()));
  }

  delete(name: string): void {
    this.#setForMs.delete(name);
  }

  /** Lets time pass until the alarm is due, and runs the handler. Returns false if no alarm would ever fire. */
  async ring(name: string, handler: () => Promise<void>): Promise<boolean> {
    const atMs = this.get(name);
    if (atMs === null || atMs === this.#rungAtMs.get(name)) return false;
    this.delete(name);
    this.#rungAtMs.set(name, atMs);
    if (this.#handlers === 0) this.#stoppedAtMs = machineNow();
    this.#handlers += 1;
    this.aheadMs += Math.max(0, atMs - this.now());
    try {
      await handler();
    } finally {
      this.#handlers -= 1;
    }
    return true;
  }
}
