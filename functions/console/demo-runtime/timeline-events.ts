/** @module What a demonstration has seen lately, for its timeline. All times are those of `performance.now()`. */
import { signal } from "@preact/signals";

export interface Tick {
  readonly atMs: number;
  /** Makes it a bar from `atMs` to here. Infinity: it grows with the clock. */
  readonly untilMs?: number;
  readonly colour: string;
}

/** A moment in all lanes, such as "node-2 killed". */
export interface Mark {
  readonly atMs: number;
  readonly label: string;
  /** Green. All others are red. */
  readonly isGood?: boolean;
}

const TICKS_MAX = 300;
const MARKS_MAX = 8;

export class Trace {
  readonly marks = signal<readonly Mark[]>([]);
  readonly #lanes = new Map<string, Tick[]>();

  /** Oldest first. No signal: the timeline reads them whenever its clock goes on. */
  ticksOf(lane: string): readonly Tick[] {
    return this.#lanes.get(lane) ?? [];
  }

  /** Something happens now: a stroke, or a bar until `untilMs`. */
  tick(lane: string, colour: string, untilMs?: number): void {
    const tick = { atMs: performance.now(), colour, ...(untilMs === undefined ? {} : { untilMs }) };
    this.#lanes.set(lane, [...this.ticksOf(lane), tick].slice(-TICKS_MAX));
  }

  /** A bar grows in the lane while it has a colour, and ends with null. */
  bar(lane: string, colour: string | null): void {
    const last = this.ticksOf(lane).at(-1);
    const nowMs = performance.now();
    if (last?.untilMs !== undefined && last.untilMs > nowMs) {
      if (last.colour === colour) return;
      this.#lanes.get(lane)?.splice(-1, 1, { ...last, untilMs: nowMs });
    }
    if (colour !== null) this.tick(lane, colour, Number.POSITIVE_INFINITY);
  }

  mark(label: string, tone: "good" | "bad"): void {
    const mark = { atMs: performance.now(), label, isGood: tone === "good" };
    this.marks.value = [...this.marks.value, mark].slice(-MARKS_MAX);
  }
}
