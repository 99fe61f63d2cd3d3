import type { Random, Sleep } from "../time.ts";
import { collectInTick } from "./tick.ts";

interface Timing {
  readonly sleep: Sleep;
  readonly random: Random;
}

interface PauseRange {
  readonly minMs: number;
  readonly maxMs: number;
}

interface Pause extends PauseRange {
  readonly random: Random;
  readonly resolve: (ended: Promise<void>) => void;
}

/** Keyed by the `sleep` function, because each simulation injects its own `sleep`. */
const collectors = new WeakMap<Sleep, (pause: Pause) => void>();

/**
 * Pauses before a retry or the next poll, for a random time in the range. Calls that pause in the same tick share one
 * timer if their ranges overlap, so the calls of a lost batch are retried as a batch, while different requests still
 * spread out. Their ranges need not be equal, because those often depend on each call's deadline.
 */
export function jitteredPause({ sleep, random }: Timing, range: PauseRange): Promise<void> {
  const collect = collectors.get(sleep) ?? collectInTick((pauses) => startTimers(sleep, pauses));
  collectors.set(sleep, collect);
  return new Promise((resolve) => collect({ ...range, random, resolve }));
}

function startTimers(sleep: Sleep, pauses: readonly Pause[]): void {
  const waiting = new Set(pauses);
  for (const first of waiting) {
    let { minMs, maxMs } = first;
    const group = [first];
    waiting.delete(first);
    for (const pause of waiting) {
      if (pause.minMs > maxMs || pause.maxMs < minMs) continue;
      minMs = Math.max(minMs, pause.minMs);
      maxMs = Math.min(maxMs, pause.maxMs);
      group.push(pause);
      waiting.delete(pause);
    }
    const ended = sleep(minMs + first.random() * (maxMs - minMs));
    for (const { resolve } of group) resolve(ended);
  }
}
