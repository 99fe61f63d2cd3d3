/**
 * @module
 * The charts of the report. Seven show what one caller gets. The article measured another workload, so its figures
 * appear only in the charts by tier, where the trend counts.
 *
 * To add a chart, add an entry to `buildCharts`: `barChart` draws a bar per pattern, and `tierChart` a line over the three tiers.
 * Both take their numbers from `ResponseResult`, and `../page.ts` decides where a chart goes. Preview it with
 * `node loadtest/report.ts loadtest/results/example/run.json.gz --out .local/report`.
 */

import { costRange, dollarsPerMillion } from "../../../local/cli/costs/docs-table.ts";
import { readRecordedCounts } from "../../../local/cli/costs/recorded-counts.ts";
import { TIERS, type TierId } from "../../protocol/tiers.ts";
import { peakNote } from "../../recommendations/conclusion-texts.ts";
import type { Conclusions } from "../../recommendations/conclusions.ts";
import {
  callersText,
  formatInteger,
  limitText,
  ms,
  percent,
  rateText,
} from "../../statistics/format.ts";
import { type Estimate, intervalsText } from "../../statistics/interval.ts";
import { STORES } from "../../statistics/resources.ts";
import type {
  PatternResult,
  ResponseResult,
  Results,
  SteadyResult,
} from "../../statistics/results.ts";
import { correctedMeanMs, correctedPerSecond, driftNote } from "../drift.ts";
import { findReference, type ReferenceFigures } from "../reference-figures.ts";
import type { Chart } from "./draw.ts";
import { type Line, type Panel, panelsChart } from "./panels.ts";
import { estimateRow, type Legend, type Row, rowsChart } from "./rows.ts";
import { keyValueChart } from "./scenario-charts.ts";

const TIER_LABELS: Readonly<Record<TierId, string>> = { light: "1k", medium: "10k", heavy: "50k" };
/** The charts that a busy machine does not affect. */
const UNTIMED_CHARTS = ["6-memory", "10-price"];
const NOT_SAMPLED = { ends: [], label: "not sampled" };

/** Builds the charts, omitting those for which the run has no data. */
export function buildCharts(results: Results, conclusions: Conclusions): Chart[] {
  const { patterns, limit } = results;
  const keyValue = keyValueChart(results);
  if (!conclusions.hasLoads) return keyValue ? [keyValue] : [];
  const ifSampled = (chart: Chart) => (hasResourceSamples(patterns) ? chart : null);
  const means = patterns.flatMap(({ response }) => response[0]?.meanMs ?? []);
  // Patterns that took turns are ranked by their ratios. Their own intervals mostly show the machine's drift.
  const isPaired = results.ratios.length > 0;
  const rankingNote = isPaired
    ? "The ranking compares patterns round by round, and close bars may be tied."
    : `Thin lines are ${intervalsText(means)}.`;
  const rankedRow = (estimate: Estimate, text: (value: number) => string) =>
    isPaired
      ? { ends: [estimate.value], label: text(estimate.value) }
      : estimateRow(estimate, text);
  return [
    barChart(patterns, {
      id: "1-throughput",
      title: "Responses per second with 1 caller",
      note: `Correct responses only, on each pattern's own workload. ${rankingNote}`,
      better: "higher",
      row: ({ perSecond }) => rankedRow(perSecond, rateText),
    }),
    barChart(patterns, {
      id: "2-response-time",
      title: "Mean response time",
      note: `Milliseconds per request with 1 caller, on each pattern's own workload. ${rankingNote}`,
      better: "lower",
      row: ({ meanMs }) => rankedRow(meanMs, (value) => `${ms(value)} ms`),
    }),
    tierChart(patterns, {
      id: "3-throughput-by-load",
      title: "Responses per second by number of requests",
      note: trendNote(patterns, conclusions),
      value: correctedPerSecond,
      reference: ({ perSecond }) => perSecond,
      unit: "/s",
      text: formatInteger,
    }),
    ifSampled(
      barChart(patterns, {
        id: "4-cpu",
        title: "CPU time per request",
        note: "Milliseconds of CPU time in the Worker and in all stores.",
        better: "lower",
        row: cpuRow,
        legend: ["Worker", "Stores"],
      }),
    ),
    barChart(patterns, {
      id: "5-tail-latency",
      title: "Tail latency: P95 and P99",
      note: "Milliseconds within which 95% and 99% of the requests completed.",
      better: "lower",
      row: tailRow,
      legend: ["P95", "P99"],
    }),
    ifSampled(
      tierChart(patterns, {
        id: "6-memory",
        title: "Memory of the whole workerd process by number of requests",
        note: "Peak resident memory of workerd, and of the article's largest container. It includes the runtime and all Durable Objects, while Cloudflare's 128 MB limit is per isolate. The scale is logarithmic.",
        value: ({ workerMib }) => workerMib,
        reference: ({ memoryMib }) => memoryMib,
        unit: " MiB",
        text: formatInteger,
        isLogarithmic: true,
      }),
    ),
    keyValue,
    priceChart(patterns),
    tierChart(patterns, {
      id: "7-response-time-by-load",
      title: "Mean response time by number of requests",
      note: trendNote(patterns, conclusions),
      value: correctedMeanMs,
      reference: ({ meanMs }) => meanMs,
      unit: " ms",
      text: ms,
    }),
    capacityChart(results),
    tailChart(patterns, limit),
  ]
    .filter((chart) => chart !== null)
    .map((chart) =>
      results.trust.isDisturbed && !UNTIMED_CHARTS.includes(chart.id)
        ? { ...chart, title: `${chart.title} (disturbed)` }
        : chart,
    );
}

export function hasResourceSamples(patterns: readonly PatternResult[]): boolean {
  return patterns.some(({ response }) => response.some(({ workerMib }) => workerMib !== null));
}

interface BarChart extends Pick<Chart, "id" | "title" | "note"> {
  readonly better: "higher" | "lower";
  row(response: ResponseResult): Omit<Row, "name">;
  readonly legend?: Legend;
}

/** Draws one bar per pattern, from its lightest single-caller load. */
function barChart(patterns: readonly PatternResult[], chart: BarChart): Chart {
  const rows = patterns.flatMap(({ pattern, response: [response] }) =>
    response === undefined ? [] : { name: pattern.id, ...chart.row(response) },
  );
  const { id, note } = chart;
  const tier = TIERS.find((one) => patterns.some(({ response }) => response[0]?.tier === one.id));
  const title = tier ? `${chart.title}, ${tier.id} tier` : chart.title;
  return { id, title, note, ...rowsChart(sortBestFirst(rows, chart.better), chart.legend) };
}

/** Sorts the rows best first, with unmeasured patterns last. */
function sortBestFirst(rows: readonly Row[], better: "higher" | "lower"): Row[] {
  const sign = better === "higher" ? -1 : 1;
  const length = ({ ends }: Row) => ends.at(-1) ?? sign * Number.POSITIVE_INFINITY;
  return rows.toSorted((a, b) => sign * Math.sign(length(a) - length(b) || 0));
}

function priceChart(patterns: readonly PatternResult[]): Chart {
  const rows = patterns.flatMap(({ pattern: { id } }) => {
    const operations = readRecordedCounts()[id];
    if (operations === undefined) return [];
    const prices = Object.values(operations).map(dollarsPerMillion);
    const ends = [Math.min(...prices), Math.max(...prices)];
    return { name: id, ends, label: costRange(operations) };
  });
  return {
    id: "10-price",
    title: "Price per million operations",
    note: "Dollars, at list prices beyond the free allowances.",
    ...rowsChart(sortBestFirst(rows, "lower"), ["Cheapest operation", "Most expensive"]),
  };
}

function cpuRow({ cpuUs }: ResponseResult): Omit<Row, "name"> {
  const { worker = null } = cpuUs;
  if (worker === null) return NOT_SAMPLED;
  const stores = STORES.reduce((sum, role) => sum + (cpuUs[role] ?? 0), 0);
  return {
    ends: [worker / 1_000, (worker + stores) / 1_000],
    label: `${ms(worker / 1_000)} + ${ms(stores / 1_000)} ms`,
  };
}

function tailRow({ p95Ms, p99Ms }: ResponseResult): Omit<Row, "name"> {
  const ends = [p95Ms, p99Ms].flatMap((estimate) => (estimate === null ? [] : [estimate.value]));
  const label = ends.length === 0 ? "too few requests" : `${ends.map(ms).join(" and ")} ms`;
  return { ends, label };
}

/** Explains what a flat line means. It is stronger evidence for the journeys whose data grows during the load. */
function trendNote(patterns: readonly PatternResult[], { hasReference }: Conclusions): string {
  const growing = patterns
    .filter(({ evidence }) => evidence.some(({ isGrowth, count }) => isGrowth && count > 0))
    .map(({ pattern }) => pattern.id);
  const flat = `${driftNote(hasReference)} A flat line means that the pattern keeps its speed over a long series of requests.`;
  return growing.length === 0
    ? flat
    : `${flat} The stored data grows for ${new Intl.ListFormat("en").format(growing)}, so there it also means that the pattern does not slow down as its data grows.`;
}

interface TierChart extends Pick<Chart, "id" | "title" | "note"> {
  readonly isLogarithmic?: boolean;
  readonly unit: string;
  text(value: number): string;
  /** `null`: not sampled. */
  value(response: ResponseResult): number | null;
  reference(figures: ReferenceFigures): number;
}

/** Charts how a metric changes with the number of requests sent. */
function tierChart(patterns: readonly PatternResult[], chart: TierChart): Chart {
  const measured = patterns.filter(({ response }) => response.length > 0);
  const hasOneLoad = measured.every(({ response }) => response.length === 1);
  const panels = measured.map(({ pattern, response }): Panel => {
    const points = response.flatMap((one) => {
      const value = chart.value(one);
      return value === null ? [] : [{ step: TIER_LABELS[one.tier], value }];
    });
    const reference = TIERS.flatMap(({ id }) =>
      findReference(pattern.id, id).map((figures) => ({
        step: TIER_LABELS[id],
        value: chart.reference(figures),
      })),
    );
    return {
      name: pattern.id,
      note:
        points.length === 0
          ? NOT_SAMPLED.label
          : `${points.map(({ value }) => chart.text(value)).join(" → ")}${chart.unit}`,
      lines: [
        { style: "reference", points: reference },
        { style: "main", points },
      ],
    };
  });
  return {
    id: chart.id,
    title: chart.title,
    note: hasOneLoad
      ? `${chart.note} This run measured one tier. Use --tier all to measure all three.`
      : chart.note,
    ...panelsChart(panels, {
      steps: Object.values(TIER_LABELS),
      stepLabel: "requests",
      isLogarithmic: chart.isLogarithmic ?? false,
    }),
  };
}

function capacityChart(results: Results): Chart | null {
  const measured = results.patterns.flatMap(({ pattern, capacity }) =>
    capacity === null ? [] : [{ pattern, capacity }],
  );
  if (measured.length === 0) return null;
  const callers = measured.flatMap(({ capacity }) => capacity.levels.map((level) => level.callers));
  const steps = [...new Set(callers)].sort((a, b) => a - b).map(String);
  const panels = measured.map(({ pattern, capacity: { perSecond, callers, levels } }): Panel => {
    const points = levels.map((level) => ({
      step: String(level.callers),
      value: level.perSecond.value,
      isBroken: !level.holds,
    }));
    const note =
      perSecond === null
        ? "over the limit from the start"
        : `${formatInteger(perSecond.value)}/s at ${callersText(callers ?? 1)}`;
    return { name: pattern.id, note, lines: [{ style: "main", points }] };
  });
  return {
    id: "8-capacity",
    title: "Peak throughput: responses per second by number of callers",
    note: `${peakNote(results)} Hollow dots are over the limit.`,
    ...panelsChart(panels, { steps, stepLabel: "callers" }),
  };
}

const PERCENTILES = [
  { name: "P50", style: "second", of: ({ p50Ms }: SteadyResult) => p50Ms },
  { name: "P95", style: "main", of: ({ p95Ms }: SteadyResult) => p95Ms },
  { name: "P99", style: "ink", of: ({ p99Ms }: SteadyResult) => p99Ms },
] as const;

function tailChart(patterns: readonly PatternResult[], limit: Results["limit"]): Chart | null {
  const measured = patterns.filter(({ steady }) => steady.length > 0);
  if (measured.length === 0) return null;
  const parts = measured.flatMap(({ steady }) => steady.map(({ part }) => part));
  const steps = [...new Set(parts)].sort((a, b) => a - b).map((part) => percent(part));
  const panels = measured.map(({ pattern, steady }): Panel => {
    const lines = PERCENTILES.map(({ style, of }): Line => {
      const points = steady.flatMap((one) => {
        const estimate = of(one);
        return estimate === null ? [] : [{ step: percent(one.part), value: estimate.value }];
      });
      return { style, points };
    });
    return { name: pattern.id, note: formatHighestPercentile(steady.at(-1)), lines };
  });
  return {
    id: "9-tail-at-work",
    title: "Response time at 50, 70 and 90% of peak throughput",
    note: `Milliseconds from a request's scheduled start. Unlike the callers above, these requests keep arriving during a pause, so more of them are slow. Lines from bottom to top: P50, P95 and, where enough requests were sent, P99. Dotted: the limit, ${limitText(limit)}.`,
    ...panelsChart(panels, {
      steps,
      stepLabel: "of peak throughput",
      isLogarithmic: true,
      limit: limit.ms,
    }),
  };
}

/** Formats the highest percentile that has enough samples. */
function formatHighestPercentile(load: SteadyResult | undefined): string {
  const highestPercentile = PERCENTILES.findLast(({ of }) => load && of(load) !== null);
  const value = load && highestPercentile?.of(load)?.value;
  return value === undefined
    ? "too few requests"
    : `${highestPercentile?.name} ${ms(value)} ms at ${percent(load?.part ?? 0)}`;
}
