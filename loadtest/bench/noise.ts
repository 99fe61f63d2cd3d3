/**
 * @module
 * The noise check (A/A test): measures the baseline against itself, one process against another, in the same way as a row. It
 * shows how much two identical programs differ on this machine.
 */

import { throwIfStopped } from "../../local/command/stop-signals.ts";
import type { Estimate } from "../numbers/interval.ts";
import type { LoadResult } from "./load-process.ts";
import { type BenchContext, CONNECTIONS, obtainedFrom, turnOf } from "./measure-row.ts";
import { isPatternFirst, type Pair, pairedRatio } from "./ratio.ts";
import type { BenchRow } from "./row.ts";

/** If two identical programs differ by more, the machine is too noisy for any measurement. */
const NOISE_MAX = 0.1;

export interface Noise {
  readonly ratio: Estimate;
  /** Why the whole bench is invalid; `null`: it is valid. */
  readonly fault: string | null;
}

export async function measureNoise(row: BenchRow, context: BenchContext): Promise<Noise> {
  const { stack, sides, loads, runId, pairs, seconds, signal } = context;
  const results: LoadResult[] = [];
  const obtained: (readonly string[])[] = [];
  for (const worker of sides.workers) obtained.push(await obtainedFrom(row, context, worker));
  const run = async (place: number) => {
    throwIfStopped(signal);
    const result = await loads.run({
      rowId: row.id,
      origin: turnOf(sides.baselines, place).url,
      key: stack.key,
      runId,
      seconds,
      connections: CONNECTIONS,
      side: "baseline",
      obtained: turnOf(obtained, place),
    });
    results.push(result);
    return (result.answered / result.durationMs) * 1_000;
  };
  const measured: Pair[] = [];
  for (let place = 0; place < pairs; place += 1) {
    const [first, second] = [await run(place), await run(place + 1)];
    measured.push(
      isPatternFirst(place)
        ? { pattern: first, baseline: second }
        : { pattern: second, baseline: first },
    );
  }
  const ratio = pairedRatio(measured);
  return { ratio, fault: noiseFault(ratio, results) };
}

/** Returns a fault if the whole interval lies outside of 1 +- `NOISE_MAX`, or if a request failed. */
export function noiseFault(
  { low, high }: Estimate,
  results: readonly Pick<LoadResult, "answered" | "failed" | "failure">[],
): string | null {
  const failed = results.find((result) => result.failed > 0);
  if (failed) return `${failed.failed} of ${failed.answered} requests failed: ${failed.failure}`;
  // With NaN this is false, so a missing number is a fault too.
  const isCalm = low <= 1 + NOISE_MAX && high >= 1 - NOISE_MAX;
  return isCalm
    ? null
    : `two identical programs differed by more than ${NOISE_MAX * 100} %, so this machine is too noisy at the moment`;
}
