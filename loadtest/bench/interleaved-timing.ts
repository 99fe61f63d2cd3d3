/**
 * @module
 * Times one operation on two Workers, alternating call by call. Machine noise affects both, so it cancels out of their
 * ratio. Both also get the same number of calls, so V8 optimizes them equally.
 */

import type { Operation } from "../../local/build/costs/operations.ts";
import { throwIfStopped } from "../../local/command-support/stop-signals.ts";
import { median } from "../statistics/quantile.ts";

export type Side = "old" | "new";

export interface Timing {
  /** The time of the new version divided by that of the old one: the median of all rounds. */
  readonly ratio: number;
  readonly oldMs: number;
}

/** The fraction of rounds that is discarded as warm-up. */
const WARM_UP_FRACTION = 0.25;

export async function timeInterleaved(
  sides: Readonly<Record<Side, Operation>>,
  { ms, signal }: { readonly ms: number; readonly signal: AbortSignal },
  clock = () => performance.now(),
): Promise<Timing> {
  const timeOnce = async ({ before, run }: Operation) => {
    await before?.();
    const startMs = clock();
    await run();
    return clock() - startMs;
  };
  await Promise.all([sides.old.prepare?.(), sides.new.prepare?.()]);
  const rounds: Timing[] = [];
  for (let endMs = Number.POSITIVE_INFINITY; clock() < endMs;) {
    throwIfStopped(signal);
    // Each side runs once after itself and once after the other side, whose background work may still be running.
    const firstMs = await timeOnce(sides.old);
    const newMs = ((await timeOnce(sides.new)) + (await timeOnce(sides.new))) / 2;
    const oldMs = (firstMs + (await timeOnce(sides.old))) / 2;
    rounds.push({ ratio: newMs / oldMs, oldMs });
    // The time limit starts after the first round, which may have waited for the pattern to initialize.
    endMs = Math.min(endMs, clock() + ms);
  }
  const warm = rounds.slice(Math.floor(rounds.length * WARM_UP_FRACTION));
  return {
    ratio: median(warm.map(({ ratio }) => ratio)),
    oldMs: median(warm.map(({ oldMs }) => oldMs)),
  };
}
