/** @module The sections that compare this run with the article's figures, an earlier run, and `@upstash/ratelimit`. */

import {
  formatChangeCounts,
  formatMetricChange,
  METRIC_LABELS,
} from "../../recommendations/headlines.ts";
import type { ComparedMetric, Comparison } from "../../statistics/compare.ts";
import { compact, formatInteger, ms, percent } from "../../statistics/format.ts";
import type { PatternResult, Results } from "../../statistics/results.ts";
import { SDK_NAME } from "../../statistics/sdk-comparison.ts";
import { hasResourceSamples } from "../charts/charts.ts";
import { element, join, type Markup } from "../markup.ts";
import { findReference, REFERENCE_ERRORS, REFERENCE_SOURCE } from "../reference-figures.ts";
import { percentile, withInterval } from "./numbers.ts";
import { details, list, numericColumn, paragraph, table } from "./table.ts";

const SINGLE_LOAD_NOTE =
  "The series of 50,000 requests ran once, and the figures for 10,000 come from its first 10,000.";

const NO_RESOURCES_NOTE =
  "There are no charts of CPU time and memory, because the lab can sample only the processes of a local stack. For a deployment, Cloudflare's dashboard shows both under Workers & Pages, on the Metrics tab of your Worker.";

/** Explains the article's lines in the charts, and the charts that a deployment lacks. */
export function chartsNote({ run, patterns }: Results): Markup {
  const isOneLoad = run.sessions.some(({ loads }) => loads.some(({ firstTiers }) => firstTiers));
  const text = `One caller sends each request after the previous response. The dashed lines are from the article that this project follows, which built the patterns in ${REFERENCE_SOURCE.stack}. It measured mostly writes, whereas our key-value workloads are mostly reads, so the lines do not show which is faster.`;
  return join([
    paragraph(text, isOneLoad ? ` ${SINGLE_LOAD_NOTE}` : null),
    hasResourceSamples(patterns) ? null : paragraph(NO_RESOURCES_NOTE),
  ]);
}

/** Tabulates the reference figures next to this run's. */
export function referenceSection(patterns: readonly PatternResult[]): Markup {
  const { pattern, rate } = REFERENCE_ERRORS;
  const columns = ["Responses/s", "Mean, ms", "P95, ms", "P99, ms", "Memory, MiB"];
  return details(
    "This run compared with the article's figures",
    paragraph(
      `Each cell shows the article's figure, followed by this run's, which is not corrected for drift. The workloads and machines differ, so compare only the trend. In the article, ${percent(rate, 1)} of the 50,000 requests to ${pattern} failed. Sources: `,
      element("a", { href: REFERENCE_SOURCE.url, target: "_blank" }, "sugiyama404's article"),
      " and ",
      element("a", { href: REFERENCE_SOURCE.dataUrl, target: "_blank" }, "its raw results"),
      ".",
    ),
    table(
      null,
      ["Pattern", numericColumn("Requests"), ...columns.map(numericColumn)],
      patterns.flatMap(({ pattern: { id }, response }) =>
        response.flatMap((result) => {
          const [referenceFigures] = findReference(id, result.tier);
          if (referenceFigures === undefined) return [];
          const pairs: [number, number | undefined][] = [
            [referenceFigures.perSecond, result.perSecond.value],
            [referenceFigures.meanMs, result.meanMs.value],
            [referenceFigures.p95Ms, result.p95Ms?.value],
            [referenceFigures.p99Ms, result.p99Ms?.value],
            [referenceFigures.memoryMib, result.workerMib ?? undefined],
          ];
          const cells = pairs.map(
            ([reference, run]) =>
              `${compact(reference)} · ${run === undefined ? "–" : compact(run)}`,
          );
          return [[id, formatInteger(result.requests), ...cells]];
        }),
      ),
    ),
  );
}

/** Summarizes for the first screen how many metrics changed, and which got worse. */
export function changeSummary(comparison: Comparison): Markup {
  const worse = comparison.rows.filter(({ difference }) => difference === "worse");
  return join([
    element("b", { class: worse.length > 0 ? "bad" : undefined }, "Changed"),
    ` ${formatChangeCounts(comparison)}.`,
    comparison.caveats.length === 0 ? null : " The comparison has caveats: see below.",
    worse.length === 0 ? null : list(worse.map(formatMetricChange)),
  ]);
}

const valueText = (metric: ComparedMetric, value: number): string =>
  metric === "capacity" ? `${formatInteger(value)}/s` : `${ms(value)} ms`;

export function comparisonSection(comparison: Comparison): Markup {
  const { baselineId, caveats, rows } = comparison;
  return details(
    `Comparison with run ${baselineId}`,
    caveats.length === 0 ? null : list(caveats),
    paragraph(
      "A difference is reported only if the 95% intervals do not overlap and one number is 1.25 times the other, or twice for the P99. A run with one repeat has assumed intervals. For smaller differences, benchmark both commits: npm run bench.",
    ),
    table(
      null,
      [
        "Pattern",
        "Measurement",
        numericColumn("Before"),
        numericColumn("This run"),
        numericColumn("Ratio"),
        "Difference",
      ],
      rows.map(({ pattern, metric, now, before, difference }) => [
        pattern,
        METRIC_LABELS[metric],
        valueText(metric, before),
        valueText(metric, now),
        (now / before).toFixed(2),
        difference === "none"
          ? "not distinguishable"
          : element("b", { class: difference === "worse" ? "bad" : "good" }, difference),
      ]),
    ),
  );
}

/** Compares our limiter with `@upstash/ratelimit`. Returns `null` if the run did not measure both. */
export function sdkSection({ limiters }: Results): Markup | null {
  if (limiters.length === 0) return null;
  return details(
    `rate-limiting compared with ${SDK_NAME}`,
    paragraph(
      "One caller alternates between two routes of the service: a check of a stored policy, and a route behind the SDK's middleware. Both allow 100 requests per minute in a sliding window, and every request is allowed. The ranges are 95% confidence intervals, unless marked as assumed.",
    ),
    table(
      null,
      [
        "Limiter",
        ...["Requests", "Mean, ms", "P50, ms", "P99, ms", "Round trips"].map(numericColumn),
      ],
      limiters.map(({ name, requests, meanMs, p50Ms, p99Ms, roundTrips }) => [
        name,
        formatInteger(requests),
        withInterval(meanMs),
        percentile(p50Ms),
        percentile(p99Ms),
        roundTrips === null ? "not counted" : compact(roundTrips),
      ]),
    ),
  );
}
