import type { Random, Sleep } from "../time.ts";
import { shareInTick } from "./tick.ts";

/** The shared timers, keyed by the `sleep` function, because each simulation injects its own `sleep`. */
const pauses = new WeakMap<Sleep, ReturnType<typeof shareInTick<void>>>();

/**
 * Pauses before a retry or the next poll, for a random time in the range. Calls that pause in the same tick with the same range
 * share one timer, so the calls of a lost batch are retried as a batch, while different requests still spread out.
 */
export function jitteredPause(
  { sleep, random }: { readonly sleep: Sleep; readonly random: Random },
  { minMs, maxMs }: { readonly minMs: number; readonly maxMs: number },
): Promise<void> {
  const share = pauses.get(sleep) ?? shareInTick<void>();
  pauses.set(sleep, share);
  return share(`${minMs} ${maxMs}`, () => sleep(minMs + random() * (maxMs - minMs)));
}
