/**
 * @module
 * The soak test checks whether the Worker slows down or grows over 50,000 requests. The heavy tier of each journey runs
 * several times in a row on the same Worker. The first run is a warm-up and is discarded.
 *
 * - Pace: the throughput of the last 10,000 requests divided by that of the second 10,000 of the same run.
 * - Growth: the Worker's resident memory at the end of a run minus that at its start, each averaged over two seconds.
 *
 * The result is the median of all runs.
 */

import { fromColumns } from "../run-file/requests.ts";
import type { Requests, Resources } from "../run-file/schema.ts";
import { median } from "../statistics/quantile.ts";
import { rssSeries } from "../statistics/resources.ts";

export const SOAK_RUNS = 5;
export const THROUGHPUT_RATIO_MIN = 0.9;
export const GROWTH_MAX_MIB = 48;
const WINDOW_REQUESTS = 10_000;
const MEMORY_AVERAGING_MS = 2_000;

export interface SoakRun {
  readonly pace: number;
  readonly growthMib: number;
}

/** One load of 50,000 requests. */
export interface SoakLoad {
  readonly requests: Requests;
  readonly resources: Resources | null;
}

/**
 * Computes the pace and growth of one run. If the Worker was not sampled, the growth is `NaN`, which fails the check.
 */
export function measureSoakRun(load: SoakLoad): SoakRun {
  const endTimesMs = fromColumns(load.requests).map((request) => request.endMs);
  const earlyRate = perSecond(endTimesMs, WINDOW_REQUESTS, 2 * WINDOW_REQUESTS);
  const lateRate = perSecond(endTimesMs, endTimesMs.length - WINDOW_REQUESTS, endTimesMs.length);
  return { pace: lateRate / earlyRate, growthMib: growthMib(load, endTimesMs.at(-1) ?? 0) };
}

/** Requests per second between two indexes into the sorted end times. */
function perSecond(endTimesMs: readonly number[], from: number, to: number): number {
  const spanMs = (endTimesMs[to - 1] ?? 0) - (endTimesMs[from - 1] ?? 0);
  return ((to - from) / spanMs) * 1_000;
}

function growthMib({ resources }: SoakLoad, durationMs: number): number {
  if (!resources?.processes.some((series) => series.role === "worker")) return Number.NaN;
  const rssKib = rssSeries(resources, "worker");
  const meanMib = (fromMs: number, toMs: number) => {
    const samples = rssKib.filter((_, index) => {
      const atMs = resources.timesMs[index] ?? -1;
      return atMs >= fromMs && atMs <= toMs;
    });
    return samples.reduce((sum, kib) => sum + kib, 0) / samples.length / 1_024;
  };
  return meanMib(durationMs - MEMORY_AVERAGING_MS, durationMs) - meanMib(0, MEMORY_AVERAGING_MS);
}

export interface SoakSummary {
  readonly pace: number;
  readonly growthMib: number;
  readonly growthWorstMib: number;
  readonly isPaceStable: boolean;
  readonly isMemoryStable: boolean;
}

export function summarizeSoakRuns(runs: readonly SoakRun[]): SoakSummary {
  const pace = median(runs.map((run) => run.pace));
  const growthMib = median(runs.map((run) => run.growthMib));
  return {
    pace,
    growthMib,
    growthWorstMib: Math.max(...runs.map((run) => run.growthMib)),
    isPaceStable: pace >= THROUGHPUT_RATIO_MIN,
    isMemoryStable: growthMib <= GROWTH_MAX_MIB,
  };
}
