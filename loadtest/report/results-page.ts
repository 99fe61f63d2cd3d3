/**
 * @module
 * The generated figures of the results page, `loadtest/README.md`, and of `docs/lab.md`. They come from the example run, as
 * does the advice in `page-guide.ts`. After replacing that run, update the pages with
 * `npx vitest run loadtest/report/results-page.test.ts --update`.
 */
import type { PatternId } from "../../shared/patterns.ts";
import {
  overlapNote,
  peakNote,
  rangeText,
  resolutionText,
  statements,
  sustainedNote,
  sustainedText,
} from "../recommendations/conclusion-texts.ts";
import { type Conclusions, drawConclusions } from "../recommendations/conclusions.ts";
import { trustText } from "../recommendations/headlines.ts";
import {
  compact,
  formatInteger,
  generatorText,
  ms,
  percent,
  rateText,
  timeText,
} from "../statistics/format.ts";
import type { Estimate } from "../statistics/interval.ts";
import { STORES } from "../statistics/resources.ts";
import {
  evidenceText,
  type PatternResult,
  type ResponseResult,
  type Results,
} from "../statistics/results.ts";
import { buildCharts } from "./charts/charts.ts";
import { correctedMeanMs, correctedPerSecond, driftNote } from "./drift.ts";
import { findReference, REFERENCE_ERRORS } from "./reference-figures.ts";

const CHARTS_PATH = "results/example/charts";

/** A pattern's results with all three tiers and a peak throughput, which the example run must have. */
interface Measured {
  readonly id: PatternId;
  readonly result: PatternResult;
  readonly tiers: readonly ResponseResult[];
  readonly light: ResponseResult;
  readonly heavy: ResponseResult;
  readonly capacity: Estimate;
}

type Figure = (measured: Measured) => number;

const throughput: Figure = ({ light }) => light.perSecond.value;
const meanMs: Figure = ({ light }) => light.meanMs.value;
const p99Ms: Figure = ({ light }) => required(light.p99Ms, "P99").value;
const heavyMib: Figure = ({ heavy }) => required(heavy.workerMib, "memory samples");
const cpuMs: Figure = ({ light }) =>
  ["worker" as const, ...STORES].reduce((sum, role) => sum + (light.cpuUs[role] ?? 0), 0) / 1_000;

/** Returns the Markdown of each generated section, by the name in its marker comment. */
export function resultsPageBlocks(results: Results): Record<string, string> {
  const all = measurePatterns(results);
  const conclusions = drawConclusions(results);
  return {
    summary: summary(conclusions, results),
    figures: figures(all, results, conclusions),
    charts: charts(all, results, conclusions),
    article: articleComparison(all, conclusions),
  };
}

export function labPageBlocks(results: Results): Record<string, string> {
  const conclusions = drawConclusions(results);
  return {
    definitions: [
      `The means are for one caller.${overlapNote(results)}`,
      driftNote(conclusions.hasReference),
      conclusions.hasReference &&
        "Slowdown: the time per request in the last fifth of the 50,000, relative to the first fifth.",
      peakNote(results),
      conclusions.hasSustained && sustainedNote(results),
      "Patterns are tied if the run cannot tell them apart, so one whose repeats varied widely can tie with both the fastest and the slowest.",
    ]
      .flatMap((note) => (note === false ? [] : `- ${note}`))
      .join("\n"),
    evidence: table(
      ["Pattern", "Workload", "In the heavy tier"],
      measurePatterns(results).map(({ id, result }) => [
        id,
        result.pattern.workload,
        evidenceText(result),
      ]),
    ),
  };
}

function measurePatterns({ patterns }: Results): Measured[] {
  return patterns.map((result) => ({
    id: result.pattern.id,
    result,
    tiers: result.response,
    light: required(
      result.response.find(({ tier }) => tier === "light"),
      "light tier",
    ),
    heavy: required(
      result.response.find(({ tier }) => tier === "heavy"),
      "heavy tier",
    ),
    capacity: required(result.capacity?.perSecond, "peak throughput"),
  }));
}

function summary(conclusions: Conclusions, results: Results): string {
  const items = statements(conclusions).map(({ label, text }) => `- **${label}:** ${text}`);
  return `${items.join("\n")}\n\n${resolutionText(conclusions, results)}`;
}

const intervalText = ({ low, high }: Estimate, text: (value: number) => string): string =>
  `${text(low)}–${text(high)}`;

const factorText = (factor: number): string => factor.toFixed(2);

const slowdownText = ({ slowdown }: PatternResult): string =>
  slowdown === null
    ? "–"
    : `${factorText(slowdown.value)}× (${intervalText(slowdown, factorText)})`;

function figures(all: readonly Measured[], results: Results, conclusions: Conclusions): string {
  const { run, trust } = results;
  const { cpuModel, cpus, memoryMib } = run.fingerprint;
  const rows = all.map((one) => [
    one.id,
    `${timeText(meanMs(one))} (${intervalText(one.light.meanMs, ms)})`,
    ...one.tiers.slice(1).map((tier) => timeText(correctedMeanMs(tier))),
    ...(conclusions.hasReference ? [slowdownText(one.result)] : []),
    timeText(p99Ms(one)),
    `${rateText(one.capacity.value)} (${intervalText(one.capacity, formatInteger)})`,
    ...(conclusions.hasSustained ? [sustainedText(one.result)] : []),
  ]);
  return [
    table(
      [
        "Pattern",
        "Mean of 1,000",
        "Mean of 10,000",
        "Mean of 50,000",
        ...(conclusions.hasReference ? ["Slowdown"] : []),
        "P99 of 1,000",
        "Peak throughput",
        ...(conclusions.hasSustained ? ["Sustained"] : []),
      ],
      rows,
      "--:",
    ),
    `Parentheses give 95 % confidence intervals. Measured on ${run.startedAt.slice(0, 10)} with ${generatorText(run)}, which shared one machine (${cpuModel}, ${cpus} CPUs, ${formatInteger(memoryMib / 1_024)} GiB) with the Worker and the stores. The lab's verdict: ${trustText(trust)}.`,
  ].join("\n\n");
}

function charts(all: readonly Measured[], results: Results, conclusions: Conclusions): string {
  const range = (figure: Figure, text: (value: number) => string) =>
    rangeText(all.map(figure), text);
  const drawn = buildCharts(results, conclusions);
  const chart = (id: string) =>
    required(
      drawn.find((one) => one.id === id),
      `chart ${id}`,
    );
  const sentences = {
    "1-throughput": `In the light tier, throughput ranges from ${range(throughput, rateText)}. It includes the generator's own time.`,
    "2-response-time": `The mean ranges from ${range(meanMs, timeText)}.`,
    "3-throughput-by-load":
      "A flat line means that the pattern keeps its speed over a long series of requests.",
    "4-cpu": `The Worker (first bar) and the stores (second bar) together use ${range(cpuMs, timeText)} of CPU time per request.`,
    "5-tail-latency": `In the light tier, the P99 ranges from ${range(p99Ms, timeText)}.`,
    "6-memory": `In the heavy tier, the Worker's process peaks at ${range(heavyMib, (mib) => `${formatInteger(mib)} MiB`)}. That includes the runtime and every Durable Object.`,
    "7-response-time-by-load": `Over 50,000 requests, the mean is ${range(
      ({ light, heavy }) => correctedMeanMs(heavy) / correctedMeanMs(light),
      factorText,
    )} times that of the light tier${conclusions.hasReference ? ", corrected for drift" : ""}.`,
  };
  return Object.entries(sentences)
    .map(([id, sentence]) => `![${chart(id).title}](${CHARTS_PATH}/${id}.svg)\n\n${sentence}`)
    .join("\n\n");
}

function articleComparison(all: readonly Measured[], { hasReference }: Conclusions): string {
  const trend = (values: readonly number[], text: (value: number) => string) =>
    values.map(text).join(" → ");
  const rows = (["bloom-sstable", "distributed-lock"] as const).flatMap((id) => {
    const { tiers, heavy } = find(all, id);
    const reference = tiers.flatMap(({ tier }) => findReference(id, tier));
    const referenceErrors =
      id === REFERENCE_ERRORS.pattern ? percent(REFERENCE_ERRORS.rate, 1) : "–";
    return [
      [
        `${id}, article`,
        trend(
          reference.map(({ perSecond }) => perSecond),
          compact,
        ),
        trend(
          reference.map(({ memoryMib }) => memoryMib),
          formatInteger,
        ),
        referenceErrors,
      ],
      [
        `${id}, **ours**`,
        trend(tiers.map(correctedPerSecond), formatInteger),
        trend(
          tiers.map(({ workerMib }) => required(workerMib, "memory samples")),
          formatInteger,
        ),
        percent(heavy.errorRate, 1),
      ],
    ];
  });
  const rates = `Requests per second${hasReference ? " (ours corrected for drift)" : ""}`;
  return table(
    ["1,000 → 10,000 → 50,000 requests", rates, "Memory, MiB", "Errors at 50,000"],
    rows,
    "--:",
  );
}

const find = (all: readonly Measured[], id: PatternId): Measured =>
  required(
    all.find((one) => one.id === id),
    id,
  );

export function required<Value>(value: Value | null | undefined, name: string): Value {
  if (value !== null && value !== undefined) return value;
  throw new Error(
    `The example run has no ${name}. Measure it with: npm run lab -- --tier all --scenario all`,
  );
}

/** @param alignment of all columns but the first */
export function table(
  columns: readonly string[],
  rows: readonly string[][],
  alignment = "---",
): string {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  const rule = `|---|${`${alignment}|`.repeat(columns.length - 1)}`;
  return [line(columns), rule, ...rows.map(line)].join("\n");
}
