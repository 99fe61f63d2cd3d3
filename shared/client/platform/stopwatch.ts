import { wallClock } from "./platform.ts";

/** Returns a function that tells the elapsed milliseconds, by whichever of two clocks has advanced further. */
export function startStopwatch(clock: () => number): () => number {
  const [startedAtMs, wallClockMs] = [clock(), wallClock()];
  return () => Math.max(clock() - startedAtMs, wallClock() - wallClockMs);
}
