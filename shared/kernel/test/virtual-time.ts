/**
 * @module
 * A clock and timers that the test advances manually.
 */
import type { After, Clock, Sleep } from "../time.ts";

/** The longest chain of promises that may lie between two timers. */
const MICROTASKS_MAX = 200;

export interface VirtualTime {
  readonly clock: Clock;
  readonly after: After;
  readonly sleep: Sleep;
  /** Fires the due timers in order, and lets promises settle after each one. */
  advance(ms: number): Promise<void>;
  /** Advances the clock without firing timers, as computation does. The timers fire late, at the next `advance`. */
  stall(ms: number): void;
}

export function virtualTime(startMs = 0): VirtualTime {
  let nowMs = startMs;
  const timers = new Set<{ readonly atMs: number; readonly work: () => void }>();
  const after: After = (ms, work) => {
    const timer = { atMs: nowMs + ms, work };
    timers.add(timer);
    return { cancel: () => void timers.delete(timer) };
  };
  return {
    clock: () => nowMs,
    after,
    sleep: (ms) => new Promise((resolve) => after(ms, resolve)),
    stall(ms) {
      nowMs += ms;
    },
    async advance(ms) {
      const endMs = nowMs + ms;
      for (;;) {
        for (let i = 0; i < MICROTASKS_MAX; i += 1) await undefined;
        const atMs = Math.min(...[...timers].map((timer) => timer.atMs));
        if (atMs > endMs) break;
        nowMs = Math.max(nowMs, atMs);
        for (const timer of [...timers]) {
          if (timer.atMs === atMs && timers.delete(timer)) timer.work();
        }
      }
      nowMs = endMs;
    },
  };
}
