/** @module Records the faults of a run, and the longest time without an acknowledged write after each of them. */
import type { Availability, LongestWaits } from "../checks/availability.ts";
import type { PlannedFault } from "./schedule.ts";

/** The longest waits are those between this fault and the next. */
export interface LoggedFault extends PlannedFault, LongestWaits {
  readonly beganAt: number;
  /** When everything served again; `null` while the fault lasts. */
  readonly endedAt: number | null;
  /** When the pattern could survive another lost node; `null`: not yet, or it was not checked before the next fault. */
  readonly mendedAt: number | null;
}

export class FaultLog {
  readonly #availability: Availability;
  readonly #clock: () => number;
  readonly #faults: LoggedFault[] = [];
  #before: LongestWaits = { gapMs: 0, waitMs: null };
  #isStuck = false;
  #requestsLeftOpen = 0;

  constructor(availability: Availability, clock: () => number) {
    this.#availability = availability;
    this.#clock = clock;
  }

  get faults(): readonly LoggedFault[] {
    return this.#faults;
  }

  /** The longest waits of the whole run. */
  get longest(): LongestWaits {
    const all = [this.#before, ...this.#faults];
    const waits = all.flatMap(({ waitMs }) => (waitMs === null ? [] : [waitMs]));
    return {
      gapMs: Math.max(...all.map(({ gapMs }) => gapMs)),
      waitMs: waits.length === 0 ? null : Math.max(...waits),
    };
  }

  /** The faults that still last. */
  get current(): readonly LoggedFault[] {
    return this.#faults.filter(({ endedAt }) => endedAt === null);
  }

  began(fault: PlannedFault): void {
    if (this.#faults.at(-1)?.round !== fault.round) this.close();
    const times = { beganAt: this.#clock(), endedAt: null, mendedAt: null };
    this.#faults.push({ ...fault, ...times, gapMs: 0, waitMs: null });
  }

  ended({ target }: PlannedFault): void {
    const endedAt = this.#clock();
    this.#change((fault) => (fault.target === target ? { endedAt } : {}));
  }

  mended(): void {
    const mendedAt = this.#clock();
    this.#change((fault) => ({ mendedAt: fault.mendedAt ?? mendedAt }));
  }

  /** The pattern did not recover in time. */
  gaveUp(): void {
    this.#isStuck = true;
  }

  get isStuck(): boolean {
    return this.#isStuck;
  }

  /** The Worker did not end this many requests to a node that hung. */
  leftOpen(requests: number): void {
    this.#requestsLeftOpen = Math.max(this.#requestsLeftOpen, requests);
  }

  get requestsLeftOpen(): number {
    return this.#requestsLeftOpen;
  }

  /** Ends the current measurement of waits. Call it once more after the last call of the run. */
  close(): void {
    const longest = this.#availability.take(this.#clock());
    if (this.#faults.length === 0) this.#before = longest;
    else this.#change(() => longest);
  }

  /** Changes the faults of the last round. */
  #change(changed: (fault: LoggedFault) => Partial<LoggedFault>): void {
    const round = this.#faults.at(-1)?.round;
    for (const [index, fault] of this.#faults.entries()) {
      if (fault.round === round) this.#faults[index] = { ...fault, ...changed(fault) };
    }
  }
}
