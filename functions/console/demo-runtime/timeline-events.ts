/**
 * @module
 * A demo's recent events, for its timeline. All times come from `performance.now()`.
 */
import { signal } from "@preact/signals";

export interface Tick {
  readonly atMs: number;
  /** If set, the tick is drawn as a bar from `atMs` to this time. With Infinity, the bar keeps growing. */
  readonly untilMs?: number;
  readonly colour: string;
}

/** An event that is marked across all lanes, such as "node-2 killed". */
export interface Mark {
  readonly atMs: number;
  readonly label: string;
  /** Whether the mark is green instead of red. */
  readonly isGood?: boolean;
}

const TICKS_MAX = 300;
const MARKS_MAX = 8;

export class Trace {
  readonly marks = signal<readonly Mark[]>([]);
  readonly #lanes = new Map<string, Tick[]>();

  /**
   * Returns a lane's ticks, oldest first. They are not a signal, because the timeline reads them again whenever its
   * clock advances.
   */
  ticksOf(lane: string): readonly Tick[] {
    return this.#lanes.get(lane) ?? [];
  }

  /** Records an event at the current time. It is drawn as a stroke, or as a bar if `untilMs` is given. */
  tick(lane: string, colour: string, untilMs?: number): void {
    const tick = { atMs: performance.now(), colour, ...(untilMs === undefined ? {} : { untilMs }) };
    this.#lanes.set(lane, [...this.ticksOf(lane), tick].slice(-TICKS_MAX));
  }

  /** Starts or continues a growing bar of this colour in the lane. Null ends the bar. */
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
