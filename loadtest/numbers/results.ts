/**
 * @module
 * What a run says about each pattern. Report, guide, summaries and comparisons use only these numbers, so they always agree.
 */
import type { TierId } from "../protocol/tiers.ts";
import type { MeasuredPattern, Outage, Run } from "../run-file/schema.ts";
import { type CapacityResult, capacityOf } from "./capacity.ts";
import { type ErrorCount, errorsOf } from "./errors.ts";
import { type Estimate, proportion } from "./interval.ts";
import { loadNumbers, mergedUs, type Repeated, repeatsOf, sumOf } from "./load-numbers.ts";
import { usdPerMillion } from "./price.ts";
import { mean } from "./quantile.ts";
import { learnRepeats, MEAN, PER_SECOND, percentile, type Repeats } from "./repeats.ts";
import { type Trust, trustOf } from "./trust.ts";
import { type Usage, usageOf } from "./usage.ts";

export type { Bottleneck } from "./bottleneck.ts";
export type { CapacityResult } from "./capacity.ts";
export type { ErrorCount } from "./errors.ts";
export type { Trust } from "./trust.ts";

export interface Results {
  /** In the order of the run. */
  readonly patterns: readonly PatternResult[];
  /** The limit that defines the capacity: this part of the requests must be faster than `ms`. */
  readonly limit: Run["limit"];
  /** Whether a deployment was measured. Rates and times of a test machine say nothing about one. */
  readonly isDeployment: boolean;
  readonly trust: Trust;
}

export interface PatternResult {
  readonly pattern: MeasuredPattern;
  /** Lightest first; empty if nothing could be measured. */
  readonly response: readonly ResponseResult[];
  readonly capacity: CapacityResult | null;
  /** At 50, 70 and 90 % of the capacity. */
  readonly steady: readonly SteadyResult[];
  /** Of all loads and repeats: the answers, and how many were errors or wrong. */
  readonly answers: number;
  readonly wrongAnswers: number;
  readonly errors: readonly ErrorCount[];
  /** What the pattern did wrong, each sentence once. Such a pattern is never recommended. */
  readonly failures: readonly string[];
  /** Checks of stored data and histories, and how many failed. */
  readonly checked: number;
  readonly violations: number;
  readonly outage: Outage | null;
  /** Estimated cost of a million requests of this mix in a deployment, in US dollars; `null`: not counted. */
  readonly usdPerMillion: number | null;
  /** Store round trips and requests for each operation, as averages; `null`: no reply told them. */
  readonly operations: readonly OperationCost[];
}

export interface OperationCost {
  readonly label: string;
  readonly share: number;
  readonly roundTrips: number | null;
  readonly storeRequests: number | null;
}

/** One load of a fixed number of requests, over all repeats. */
export interface ResponseResult extends Usage {
  readonly tier: TierId;
  readonly requests: number;
  /** 1, or 16 in runs of the first format. Only one caller can be compared with the source article. */
  readonly callers: number;
  readonly repeats: number;
  /** Right answers per second. */
  readonly perSecond: Estimate;
  readonly meanMs: Estimate;
  readonly p50Ms: Estimate | null;
  readonly p95Ms: Estimate | null;
  readonly p99Ms: Estimate | null;
  readonly errorRate: Estimate;
  /** All response times, ascending, in microseconds. */
  readonly durationsUs: Float64Array;
}

export interface SteadyResult {
  /** Of the capacity: 0.5, 0.7 or 0.9. */
  readonly part: number;
  readonly perSecond: number;
  /** Right answers per second. Below `perSecond`: the pattern did not keep up. */
  readonly answeredPerSecond: Estimate;
  readonly p50Ms: Estimate | null;
  readonly p95Ms: Estimate | null;
  readonly p99Ms: Estimate | null;
}

/** The same run always gives the same numbers. */
export function resultsOf(run: Run): Results {
  const loads = loadNumbers(run);
  const groups = repeatsOf(loads);
  const repeats = learnRepeats(groups);
  return {
    patterns: run.patterns.map((pattern) => {
      const own = groups.filter(({ repeats: [one] }) => one?.session.pattern === pattern.id);
      return resultOf(run, pattern, own, repeats);
    }),
    limit: run.limit,
    isDeployment: run.target.kind === "remote",
    trust: trustOf(run, loads),
  };
}

function resultOf(
  run: Run,
  pattern: MeasuredPattern,
  groups: readonly Repeated[],
  repeats: Repeats,
): PatternResult {
  const sessions = run.sessions.filter((session) => session.pattern === pattern.id);
  const findings = sessions.flatMap((session) => session.findings);
  const loads = groups.flatMap((group) => group.repeats);
  const response = groups.flatMap((group) => responseOf(group, repeats));
  return {
    pattern,
    response,
    capacity: capacityOf(groups, run.limit, repeats),
    steady: groups.flatMap((group) => steadyOf(group, repeats)),
    answers: sumOf(loads, ({ requests }) => requests),
    wrongAnswers: sumOf(loads, ({ wrong }) => wrong),
    errors: errorsOf(pattern, sessions),
    failures: [...new Set(sessions.flatMap((session) => session.failures))],
    checked: sumOf(findings, ({ checked }) => checked),
    violations: sumOf(findings, ({ violations }) => violations.length),
    outage: run.outages.find((outage) => outage.pattern === pattern.id) ?? null,
    usdPerMillion: usdPerMillion(pattern, sessions, response[0]?.meanMs.value ?? 0),
    operations: pattern.operations.map(({ label, share }, operation) => {
      const costs = sessions.flatMap(({ cost }) =>
        cost.filter((one) => one.operation === operation),
      );
      const replies = sumOf(costs, (cost) => cost.replies);
      return {
        label,
        share,
        roundTrips: replies === 0 ? null : sumOf(costs, ({ trips }) => trips) / replies,
        storeRequests: replies === 0 ? null : sumOf(costs, ({ requests }) => requests) / replies,
      };
    }),
  };
}

function responseOf({ load, repeats }: Repeated, { estimate }: Repeats): ResponseResult[] {
  const perSecond = estimate(repeats, PER_SECOND);
  const meanMs = estimate(repeats, MEAN);
  if (load.tier === null || perSecond === null || meanMs === null) return [];
  return [
    {
      tier: load.tier,
      requests: Math.max(...repeats.map(({ requests }) => requests)),
      callers: load.callers,
      repeats: repeats.length,
      perSecond,
      meanMs,
      p50Ms: estimate(repeats, percentile(0.5)),
      p95Ms: estimate(repeats, percentile(0.95)),
      p99Ms: estimate(repeats, percentile(0.99)),
      errorRate: proportion(
        sumOf(repeats, ({ wrong }) => wrong),
        sumOf(repeats, ({ requests }) => requests),
      ),
      ...usageOf(repeats),
      durationsUs: mergedUs(repeats),
    },
  ];
}

function steadyOf({ load, repeats }: Repeated, { estimate }: Repeats): SteadyResult[] {
  const answeredPerSecond = estimate(repeats, PER_SECOND);
  if (load.part === null || answeredPerSecond === null) return [];
  return [
    {
      part: load.part,
      perSecond: mean(repeats.map((one) => one.load.perSecond ?? 0)),
      answeredPerSecond,
      p50Ms: estimate(repeats, percentile(0.5)),
      p95Ms: estimate(repeats, percentile(0.95)),
      p99Ms: estimate(repeats, percentile(0.99)),
    },
  ];
}
