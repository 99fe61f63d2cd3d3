/**
 * @module
 * How much load a pattern takes within the run's response time limit.
 *
 * - Its capacity, which the pages call peak throughput, is the highest rate of callers that each wait for a response
 *   before they send the next request. They slow down whenever the service does, which hides queueing.
 * - Its sustained rate is the highest rate at which requests can arrive regardless of the responses.
 */
import { EDGE_ERROR } from "../protocol/k6-output.ts";
import { SUSTAINED_MS } from "../protocol/tiers.ts";
import { type Load, type Run, type Session, THROUGHPUT_RUN_VERSION } from "../run-file/schema.ts";
import { type Estimate, estimateFromRepeats } from "./interval.ts";
import {
  computeLoadStats,
  countOutcomes,
  type LoadStats,
  mergeDurationsUs,
  overallErrorRate,
  quantileMs,
  type RepeatedLoad,
  sumBy,
} from "./load-numbers.ts";
import { hasEnoughSamples, mean } from "./quantile.ts";
import { findBottleneck, generatorCpuShare } from "./resources.ts";

/** Maximum error rate at which the limit still counts as met. */
export const ERROR_RATE_MAX = 0.01;

interface CapacityLevel {
  readonly callers: number;
  readonly perSecond: Estimate;
  /** Response time at the quantile of the run's limit, or `null` if there were too few requests. */
  readonly limitMs: number | null;
  readonly errorRate: number;
  /** Whether its only error is one error page of the edge. */
  readonly hasStrayError?: boolean;
  /** Whether this level meets the limit. */
  readonly holds: boolean;
}

export interface CapacityResult {
  /**
   * The rate of correct responses at the best level, from the pattern's turns if it took any. `null` if even one caller
   * misses the limit.
   */
  readonly perSecond: Estimate | null;
  readonly callers: number | null;
  /** The fastest level within the limit. In a run file below version 8, it precedes the first miss. */
  readonly bestLevel: CapacityLevel | null;
  /** Only in a run file of version 8: the tail latency, and the generator's share of the machine's CPU, while `perSecond` was measured. */
  readonly atPeak: { readonly limitMs: number; readonly generatorCpuShare: number | null } | null;
  /** Fewest callers first. */
  readonly levels: readonly CapacityLevel[];
  /**
   * Throughput at the highest number of callers, as a fraction of the peak throughput. Below 0.8, the pattern counts as
   * collapsing.
   */
  readonly retainedThroughput: number;
  /**
   * The resource that was saturated when the limit was first missed, or at the highest number of callers if it was
   * always met.
   */
  readonly bottleneck: string | null;
}

/**
 * Computes the capacity from the loads of one pattern. The lightest response load serves as the level with one caller.
 */
export function computeCapacity(
  groups: readonly RepeatedLoad[],
  { limit, version }: Pick<Run, "limit" | "version">,
): CapacityResult | null {
  if (!groups.some(({ load }) => load.kind === "capacity")) return null;
  const singleCallerLoads = groups.filter(
    ({ load }) => load.kind === "response" && load.callers === 1,
  );
  const measured = [
    ...singleCallerLoads.slice(0, 1),
    ...groups.filter(({ load }) => load.kind === "capacity" && load.callers > 1),
  ];
  const levels = measured.map(({ load, repeats }): CapacityLevel => {
    const all = mergeDurationsUs(repeats);
    return {
      callers: load.callers,
      perSecond: estimateFromRepeats(repeats.map(({ perSecond }) => perSecond)),
      limitMs: hasEnoughSamples(all.length, limit.quantile)
        ? quantileMs(all, limit.quantile)
        : null,
      errorRate: overallErrorRate(repeats),
      hasStrayError: hasStrayError(repeats),
      holds: meetsLimit(repeats, limit),
    };
  });
  const firstMissIndex = levels.findIndex(({ holds }) => !holds);
  const limitingLoad = measured.at(firstMissIndex);
  if (limitingLoad === undefined) return null;
  const isCurrentMethod = version >= THROUGHPUT_RUN_VERSION;
  // A miss below a level that holds was only a stall.
  const endsAtMiss = isCurrentMethod ? firstMissIndex === 0 : firstMissIndex !== -1;
  const knee = highest(
    endsAtMiss ? levels.slice(0, firstMissIndex) : levels.filter(({ holds }) => holds),
    ({ perSecond }) => perSecond.value,
  );
  const turns = knee && groups.find(({ load }) => load.kind === "peak");
  const peak = turns ?? (knee && measured[levels.indexOf(knee)]);
  const peakPerSecond = Math.max(...levels.map(({ perSecond }) => perSecond.value));
  return {
    // All turns use the same Worker process, so they count as one repeat.
    perSecond: turns
      ? estimateFromRepeats([mean(turns.repeats.map(({ perSecond }) => perSecond))])
      : (knee?.perSecond ?? null),
    callers: peak?.load.callers ?? null,
    bestLevel: knee ?? null,
    atPeak:
      isCurrentMethod && peak
        ? {
            limitMs: quantileMs(mergeDurationsUs(peak.repeats), limit.quantile),
            generatorCpuShare: generatorCpuShare(peak.repeats),
          }
        : null,
    levels,
    retainedThroughput:
      peakPerSecond === 0 ? 0 : (levels.at(-1)?.perSecond.value ?? 0) / peakPerSecond,
    bottleneck: findBottleneck(limitingLoad.repeats),
  };
}

export interface SustainedRate {
  readonly perSecond: number;
  readonly seconds: number;
  /** Response time at the quantile of the run's limit, from each request's scheduled start. */
  readonly limitMs: number;
}

export const isLongSteadyLoad = ({ kind, plannedMs }: Load): boolean =>
  kind === "steady" && (plannedMs ?? 0) >= SUSTAINED_MS;

/** Whether the load sent all its requests at a constant rate, for long enough and within the limit. */
export function isSustained(load: Load, limit: Run["limit"]): boolean {
  const planned = Math.floor(((load.perSecond ?? 0) * (load.plannedMs ?? 0)) / 1_000);
  const isComplete = load.requests.durationUs.length >= Math.max(1, planned);
  return isLongSteadyLoad(load) && isComplete && meetsLimit([computeLoadStats(load)], limit);
}

/** A rate is sent again until it is decided, so its last attempt has the verdict. */
const lastAttempts = (loads: readonly Load[]): Load[] => [
  ...new Map(loads.map((load) => [load.part, load])).values(),
];

/** Returns the lowest of the rates that the repeats sustained, or `null` if one of them sustained none. */
export function computeSustainedRate(
  sessions: readonly Session[],
  limit: Run["limit"],
): SustainedRate | null {
  const rate = (load: Load | undefined) => load?.perSecond ?? 0;
  const perRepeat = sessions
    .filter(({ loads }) => loads.some(({ kind }) => kind === "steady"))
    .map(({ loads }) =>
      highest(
        lastAttempts(loads).filter((load) => isSustained(load, limit)),
        rate,
      ),
    );
  const lowest = perRepeat.includes(undefined) ? null : highest(perRepeat, (load) => -rate(load));
  if (!lowest) return null;
  return {
    perSecond: rate(lowest),
    seconds: (lowest.plannedMs ?? 0) / 1_000,
    limitMs: quantileMs(computeLoadStats(lowest).durationsUs, limit.quantile),
  };
}

/** A level against a deployment can have fewer than 100 requests, so one error page would look like an overload. */
const hasStrayError = (repeats: readonly LoadStats[]): boolean =>
  sumBy(repeats, ({ wrong }) => wrong) === 1 &&
  repeats.some(({ load }) => countOutcomes(load, ({ error }) => error === EDGE_ERROR) === 1);

/**
 * Whether the loads meet the limits on error rate and response time. If there are too few requests for a reliable
 * quantile, the slowest requests are used.
 */
export const meetsLimit = (repeats: readonly LoadStats[], limit: Run["limit"]): boolean =>
  (overallErrorRate(repeats) <= ERROR_RATE_MAX || hasStrayError(repeats)) &&
  quantileMs(mergeDurationsUs(repeats), limit.quantile) < limit.ms;

export const highest = <Item>(
  items: readonly Item[],
  getValue: (item: Item) => number,
): Item | undefined => items.toSorted((a, b) => getValue(b) - getValue(a))[0];
