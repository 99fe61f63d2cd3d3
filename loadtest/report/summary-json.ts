/**
 * @module
 * The content of `summary.json`. Other people's programs read it, so fields are only added. Changing or removing one
 * increments `version`. Unless a field says otherwise, `null` means not measured or not applicable.
 */

import type { PatternId } from "../../shared/patterns.ts";
import type { Conclusions } from "../recommendations/conclusions.ts";
import type { Guide } from "../recommendations/guide.ts";
import type { GeneratorName, Run } from "../run-file/schema.ts";
import type { DistanceResult } from "../scenarios/distance/results.ts";
import type { HotKeyResult } from "../scenarios/hot-key/results.ts";
import type { OutageResult } from "../scenarios/outage/results.ts";
import type { Comparison, MetricComparison } from "../statistics/compare.ts";
import type { Estimate } from "../statistics/interval.ts";
import { longestOutageMs, summarizeOutages } from "../statistics/outage-summary.ts";
import type { OverloadResult } from "../statistics/overload.ts";
import { atTargetUtilization, type PatternResult, type Results } from "../statistics/results.ts";

const FORMAT = "edge-kv-patterns/summary";
const VERSION = 1;

export interface Summary {
  readonly format: typeof FORMAT;
  readonly version: typeof VERSION;
  /** The run's ID, start time and commit. */
  readonly run: string;
  readonly startedAt: string;
  readonly commit: string | null;
  /** `local stack`, or host and port. */
  readonly target: string;
  /** Figures of different load generators are not comparable. */
  readonly generator: GeneratorName;
  /** Present if the patterns were measured at the same time, as they are against a deployment. */
  readonly method?: "concurrent";
  /** Whether the numbers can be trusted and no pattern failed. */
  readonly valid: boolean;
  /** Whether a busy machine is the only doubt. Ratios, counts and prices then hold, but times and rates do not. */
  readonly disturbed: boolean;
  readonly reasons: readonly string[];
  readonly repeats: number;
  /** How often the run was continued with `--resume`. */
  readonly resumed: number;
  readonly discardedAttempts: number;
  /** The response time limit that defines the peak throughput and the sustained rate. */
  readonly limit: Run["limit"];
  readonly patterns: readonly PatternSummary[];
  /** For each pair, the mean time of `pattern` divided by that of `other`, paired by round. Empty if they did not take turns. */
  readonly ratios: readonly {
    readonly pattern: PatternId;
    readonly other: PatternId;
    readonly ratio: Interval;
  }[];
  readonly jobs: readonly JobSummary[];
  /** Patterns that failed or degraded. `when` is empty if the problem occurs at any load. */
  readonly avoid: readonly {
    readonly pattern: PatternId;
    readonly when: string;
    readonly reason: string;
  }[];
  readonly conclusions: ConclusionsSummary;
  /** `null` if the run was not compared with a baseline. */
  readonly changes: ChangeSummary | null;
}

/** A measured number with its 95% interval. */
interface Interval extends Readonly<Record<"value" | "low" | "high", number>> {
  /** Present if the interval relies on a typical variation, because only one Worker process was measured. */
  readonly assumed?: true;
}

export interface PatternSummary {
  readonly pattern: PatternId;
  /** Whether the pattern had no failures. */
  readonly ok: boolean;
  /** Concurrent callers when the response time was measured. */
  readonly callers: number | null;
  readonly meanMs: Interval | null;
  readonly p50Ms: number | null;
  readonly p95Ms: number | null;
  readonly p99Ms: number | null;
  /** Sequential calls to stores and Durable Objects per request. */
  readonly roundTrips: number | null;
  /**
   * Peak throughput: the most correct responses per second that callers who each wait for their response got within
   * the limit. `null` if even one caller misses the limit, or if it was not measured.
   */
  readonly capacityPerSecond: Interval | null;
  /** The load generator's share of the machine's CPU at that rate. Absent for deployments, and for run files below version 8. */
  readonly generatorCpuShare?: number | null;
  /** The arrival rate at which the limit held in every repeat, timed from the scheduled start. `null` if none did. */
  readonly sustainedPerSecond: number | null;
  /** Time per request in the last fifth of the longest series divided by that in the first, corrected for drift. */
  readonly slowdown: Interval | null;
  /** The reference workload's mean time during the heaviest tier divided by that during the lightest. */
  readonly drift: number | null;
  /** P99 at 70% of the peak throughput. */
  readonly p99AtWorkMs: number | null;
  readonly answers: number;
  readonly wrongAnswers: number;
  /** The held overload, whose rejections are not `wrongAnswers`. Absent if not measured. */
  readonly overload?: OverloadResult;
  /**
   * List price of a million requests of the lab's mix, without Postgres, CPU time and storage. Redis commands are counted by
   * the local stores, or estimated from the responses in a quick run and on a deployment.
   */
  readonly usdPerMillion: number | null;
  /**
   * The outage scenario's slowest successful call, or the time for which calls failed. `null` without that scenario, or
   * if the machine was busy. For a pattern without failover, it only reflects the length of the fault.
   */
  readonly longestOutageMs: number | null;
  /** The worst figures of the outage scenario, and those of each fault. Like the next two, absent if not measured. */
  readonly outage?: {
    readonly failedShare: number;
    /** Whether service was normal again after every fault. If not, `longestOutageMs` is only a lower bound. */
    readonly hasRecovered: boolean;
    /** `null` if no loss was found, but the writes could not be checked after every fault. */
    readonly lostWrites: number | null;
    readonly faults: readonly Omit<OutageResult, "calls">[];
    /** The same for other options or databases, such as replica reads. They do not count towards the worst figures. */
    readonly variants?: readonly Omit<OutageResult, "calls">[];
  };
  readonly distance?: DistanceResult;
  readonly hotKey?: HotKeyResult;
}

/** What the data supports. A list of several patterns is a tie, and untrustworthy figures tie all patterns. */
interface ConclusionsSummary {
  /** By mean response time. */
  readonly fastest: readonly PatternId[];
  /** By peak throughput. */
  readonly highestCapacity: readonly PatternId[];
  /** The number of pairs of patterns whose mean response times the run tells apart. */
  readonly distinguishedPairs: number;
  readonly degrading: readonly PatternId[];
  /** What limited the peak throughput of more than half of the patterns. */
  readonly bottleneck: string | null;
}

interface JobSummary {
  readonly id: string;
  readonly need: string;
  /** The recommended pattern, or `null` if every pattern for the job failed. */
  readonly take: PatternId | null;
  readonly instead: readonly PatternId[];
}

interface ChangeSummary {
  /** The id of the earlier run. */
  readonly since: string;
  readonly worse: number;
  readonly better: number;
  readonly notDistinguishable: number;
  /** Nothing could be compared, so finding no difference proves nothing. */
  readonly isInconclusive: boolean;
  /** The metrics that got worse or better. `metric` is `response`, `capacity` or `tail`. */
  readonly differences: readonly MetricComparison[];
  readonly caveats: readonly string[];
}

export function buildSummary({ results, comparison, ...guide }: Guide): Summary {
  const { run, patterns, limit, trust } = results;
  return {
    format: FORMAT,
    version: VERSION,
    run: run.id,
    startedAt: run.startedAt,
    commit: run.fingerprint.commit,
    target: run.target.name,
    generator: run.generator,
    ...(run.method && { method: run.method }),
    valid: run.verdict.valid,
    disturbed: trust.isDisturbed,
    reasons: run.verdict.reasons,
    repeats: trust.repeats,
    resumed: trust.resumed,
    discardedAttempts: trust.discarded.length,
    limit,
    patterns: patterns.map((result) => patternSummary(result, results, guide.conclusions)),
    ratios: results.ratios.map(({ pattern, other, ratio }) => ({
      pattern,
      other,
      ratio: roundInterval(ratio),
    })),
    jobs: guide.jobs.map(({ id, need, take, instead }) => ({
      id,
      need,
      take,
      instead: instead.map(({ pattern }) => pattern),
    })),
    avoid: guide.avoid.map(({ pattern, when, reason }) => ({ pattern, when, reason })),
    conclusions: conclusionsSummary(guide.conclusions),
    changes: comparison === null ? null : changeSummary(comparison),
  };
}

function conclusionsSummary({
  standing,
  degradations,
  bottleneck,
}: Conclusions): ConclusionsSummary {
  return {
    fastest: standing("mean").best.map(({ pattern }) => pattern),
    highestCapacity: standing("capacity").best.map(({ pattern }) => pattern),
    distinguishedPairs: standing("mean").pairs.length,
    degrading: [...new Set(degradations.map(({ pattern }) => pattern))],
    bottleneck,
  };
}

function patternSummary(
  result: PatternResult,
  results: Results,
  { hasReference }: Conclusions,
): PatternSummary {
  const [response] = result.response;
  const { capacity, overload } = result;
  const outageMs = longestOutageMs(result, results);
  return {
    pattern: result.pattern.id,
    ok: result.failures.length === 0,
    callers: response?.callers ?? null,
    meanMs: interval(response?.meanMs),
    p50Ms: roundOrNull(response?.p50Ms?.value),
    p95Ms: roundOrNull(response?.p95Ms?.value),
    p99Ms: roundOrNull(response?.p99Ms?.value),
    roundTrips: result.roundTrips?.isLowerBound ? null : roundOrNull(result.roundTrips?.mean),
    capacityPerSecond: interval(result.capacity?.perSecond),
    ...(capacity?.atPeak && { generatorCpuShare: roundOrNull(capacity.atPeak.generatorCpuShare) }),
    sustainedPerSecond: roundOrNull(result.sustained?.perSecond),
    slowdown: interval(result.slowdown),
    drift: hasReference ? roundOrNull(result.response.at(-1)?.drift) : null,
    p99AtWorkMs: roundOrNull(atTargetUtilization(result)?.p99Ms?.value),
    answers: result.answers,
    wrongAnswers: result.wrongAnswers,
    ...(overload && {
      overload: {
        ...overload,
        failedShare: roundToFourDigits(overload.failedShare),
        retainedThroughput: roundToFourDigits(overload.retainedThroughput),
      },
    }),
    usdPerMillion: roundOrNull(result.usdPerMillion),
    longestOutageMs: outageMs === null ? null : Math.round(outageMs),
    ...scenarioSummaries(results, result.pattern.id),
  };
}

function scenarioSummaries(
  results: Results,
  id: PatternId,
): Pick<PatternSummary, "outage" | "distance" | "hotKey"> {
  const { scenarios } = results;
  const isOwn = ({ pattern }: { readonly pattern: PatternId }) => pattern === id;
  const worst = summarizeOutages(results, id);
  const passes = scenarios.outage.filter(isOwn).map(({ calls: _, ...figures }) => figures);
  const summaries = {
    outage:
      worst === null
        ? undefined
        : {
            failedShare: worst.failedShare,
            hasRecovered: worst.hasRecovered,
            lostWrites: worst.isChecked || worst.lostWrites > 0 ? worst.lostWrites : null,
            faults: passes.filter(({ variant }) => variant === undefined),
            variants: passes.filter(({ variant }) => variant !== undefined),
          },
    distance: scenarios.distance.find(isOwn),
    hotKey: scenarios.hotKey.find(isOwn),
  };
  // Drops the scenarios that were not measured, and rounds every fraction.
  return JSON.parse(JSON.stringify(summaries), (_, value) =>
    typeof value === "number" && !Number.isInteger(value) ? roundToFourDigits(value) : value,
  );
}

function changeSummary({ baselineId, rows, caveats, ...counts }: Comparison): ChangeSummary {
  return {
    since: baselineId,
    ...counts,
    differences: rows
      .filter(({ difference }) => difference !== "none")
      .map(({ pattern, metric, now, before, difference }) => ({
        pattern,
        metric,
        now: roundToFourDigits(now),
        before: roundToFourDigits(before),
        difference,
      })),
    caveats,
  };
}

const roundInterval = ({ value, low, high, isAssumed }: Estimate): Interval => ({
  value: roundToFourDigits(value),
  low: roundToFourDigits(low),
  high: roundToFourDigits(high),
  ...(isAssumed && { assumed: true }),
});

const interval = (estimate: Estimate | null | undefined): Interval | null =>
  estimate ? roundInterval(estimate) : null;

const roundOrNull = (value: number | null | undefined): number | null =>
  value === null || value === undefined ? null : roundToFourDigits(value);

/** Rounds to four significant digits, because further digits would only be noise. */
const roundToFourDigits = (value: number): number => Number(value.toPrecision(4));
