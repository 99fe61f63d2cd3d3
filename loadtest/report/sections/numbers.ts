/** @module All numbers behind the charts, as tables. */

import {
  overlapNote,
  sustainedNote,
  sustainedText,
} from "../../recommendations/conclusion-texts.ts";
import type { Guide } from "../../recommendations/guide.ts";
import { compact, formatInteger, percent, quantileText } from "../../statistics/format.ts";
import type { Estimate } from "../../statistics/interval.ts";
import {
  hasThroughput,
  type PatternResult,
  type ResponseResult,
  type Results,
} from "../../statistics/results.ts";
import { type Child, element, join, type Markup } from "../markup.ts";
import { details, numericColumn, paragraph, table } from "./table.ts";

const TOO_FEW_REQUESTS = "too few requests";
const NOT_SAMPLED = "not sampled";

/** Renders a value with its confidence interval below it. */
export const withInterval = ({ value, low, high, isAssumed }: Estimate): Markup =>
  join([
    compact(value),
    element("small", {}, `${compact(low)} to ${compact(high)}${isAssumed ? ", assumed" : ""}`),
  ]);

export const percentile = (estimate: Estimate | null): Child =>
  estimate === null ? TOO_FEW_REQUESTS : withInterval(estimate);

const formatSampled = (value: number | null | undefined): string =>
  value === null || value === undefined ? NOT_SAMPLED : formatInteger(value);

export function numbersSections({ results, conclusions }: Guide): (Markup | null)[] {
  const { patterns } = results;
  return [
    details(
      "All numbers: response time",
      paragraph(
        "The ranges are 95% confidence intervals, from the variation between repeats. Those marked as assumed have only one repeat, and use a typical variation instead. A percentile is shown only if at least ten requests were slower.",
        overlapNote(results),
      ),
      table(
        "Response times in milliseconds",
        RESPONSE_COLUMNS,
        responseRows(patterns, responseCells),
      ),
      conclusions.hasReference ? slowdownTable(patterns) : null,
    ),
    !hasThroughput(patterns)
      ? null
      : details(
          "All numbers: throughput",
          conclusions.hasSustained ? sustainedTable(results) : null,
          table(
            "Peak throughput by number of callers",
            CAPACITY_COLUMNS,
            patterns.flatMap(capacityRows),
          ),
          table(
            "At 50, 70 and 90% of peak throughput, in milliseconds",
            STEADY_COLUMNS,
            patterns.flatMap(steadyRows),
          ),
        ),
    details(
      "All numbers: CPU, memory and store requests",
      table(
        "CPU time per request in microseconds, memory in MiB",
        RESOURCE_COLUMNS,
        responseRows(patterns, resourceCells),
      ),
      paragraph(
        "Store requests that are sent concurrently count as one round trip. The next table excludes calls to Durable Objects.",
      ),
      table("Averages per operation", OPERATION_COLUMNS, patterns.flatMap(operationRows)),
    ),
  ];
}

const RESPONSE_COLUMNS = [
  "Pattern",
  ...["Requests", "Callers", "Repeats", "Responses/s", "Mean", "P50", "P95", "P99", "Errors"].map(
    numericColumn,
  ),
];

const responseCells = (result: ResponseResult): Child[] => [
  formatInteger(result.callers),
  formatInteger(result.repeats),
  withInterval(result.perSecond),
  withInterval(result.meanMs),
  percentile(result.p50Ms),
  percentile(result.p95Ms),
  percentile(result.p99Ms),
  percent(result.errorRate, 2),
];

const slowdownTable = (patterns: readonly PatternResult[]): Markup =>
  table(
    "The times above are as measured, and the charts divide them by the drift: a reference workload's mean time in each tier, relative to the lightest. The slowdown compares the last fifth of the longest series with the first, both relative to that workload.",
    ["Pattern", numericColumn("Drift by tier"), numericColumn("Slowdown")],
    patterns.map(({ pattern, response, slowdown }) => [
      pattern.id,
      response.map(({ drift }) => drift.toFixed(2)).join(" → "),
      slowdown === null ? "–" : withInterval(slowdown),
    ]),
  );

const sustainedTable = (results: Results): Markup =>
  table(
    sustainedNote(results),
    ["Pattern", ...["Sustained", `${quantileText(results.limit.quantile)}, ms`].map(numericColumn)],
    results.patterns.map((result) => [
      result.pattern.id,
      sustainedText(result),
      result.sustained === null ? "–" : compact(result.sustained.limitMs),
    ]),
  );

const RESOURCE_COLUMNS = [
  "Pattern",
  ...[
    "Requests",
    "Worker",
    "redis-http",
    "Redis",
    "Postgres",
    "Generator",
    "workerd memory",
    "Store growth",
  ].map(numericColumn),
];

const resourceCells = ({ cpuUs, workerMib, storesGrowthMib }: ResponseResult): string[] => [
  ...(["worker", "gateway", "redis", "postgres", "generator"] as const).map((role) =>
    formatSampled(cpuUs[role]),
  ),
  formatSampled(workerMib),
  formatSampled(storesGrowthMib),
];

function responseRows(
  patterns: readonly PatternResult[],
  cells: (response: ResponseResult) => Child[],
): Child[][] {
  return patterns.flatMap(({ pattern, response }) =>
    response.map((result) => [pattern.id, formatInteger(result.requests), ...cells(result)]),
  );
}

const CAPACITY_COLUMNS = [
  "Pattern",
  numericColumn("Callers"),
  numericColumn("Responses/s"),
  numericColumn("Tail latency, ms"),
  numericColumn("Errors"),
  "Limit",
  "Bottleneck",
];

function capacityRows({ pattern, capacity }: PatternResult): Child[][] {
  if (capacity === null) return [];
  return capacity.levels.map(({ callers, perSecond, limitMs, errorRate, holds }) => [
    pattern.id,
    formatInteger(callers),
    withInterval(perSecond),
    limitMs === null ? TOO_FEW_REQUESTS : compact(limitMs),
    percent(errorRate, 2),
    holds ? "met" : "missed",
    callers === capacity.callers ? (capacity.bottleneck ?? "unclear") : "",
  ]);
}

const STEADY_COLUMNS = [
  "Pattern",
  ...["Of peak throughput", "Requests/s", "Responses/s", "P50", "P95", "P99"].map(numericColumn),
];

const steadyRows = ({ pattern, steady }: PatternResult): Child[][] =>
  steady.map(({ part, perSecond, achievedPerSecond, p50Ms, p95Ms, p99Ms }) => [
    pattern.id,
    percent(part),
    compact(perSecond),
    withInterval(achievedPerSecond),
    percentile(p50Ms),
    percentile(p95Ms),
    percentile(p99Ms),
  ]);

const OPERATION_COLUMNS = [
  "Pattern",
  "Operation",
  ...["Share", "Store round trips", "Store requests"].map(numericColumn),
];

const operationRows = ({ pattern, operations }: PatternResult): string[][] =>
  operations.map(({ label, share, roundTrips, storeRequests }) => [
    pattern.id,
    label,
    percent(share),
    roundTrips === null ? "not counted" : compact(roundTrips),
    storeRequests === null ? "not counted" : compact(storeRequests),
  ]);
