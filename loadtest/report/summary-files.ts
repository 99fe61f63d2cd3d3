/** @module A run's results as small files for other programs. `loadtest/method.md` describes them. */

import { type Advice, figureNames } from "../recommendations/advice.ts";
import { statements } from "../recommendations/conclusion-texts.ts";
import { distanceFigures, distanceNames } from "../recommendations/distance.ts";
import type { Guide } from "../recommendations/guide.ts";
import {
  avoidText,
  doubtTexts,
  figuresNote,
  formatChangeCounts,
  formatMetricChange,
  trustText,
} from "../recommendations/headlines.ts";
import { rankingTable } from "../recommendations/ranking-table.ts";
import {
  keyValueTable,
  scenarioTables,
  type TextTable,
} from "../recommendations/scenario-tables.ts";
import { throughputTables } from "../recommendations/throughput-tables.ts";
import type { Comparison } from "../statistics/compare.ts";
import { markdownTable } from "./markdown-table.ts";
import { buildSummary, type PatternSummary, type Summary } from "./summary-json.ts";

/** Returns the content of each summary file, keyed by file name. */
export function summaryFiles(guide: Guide): ReadonlyMap<string, string> {
  const summary = buildSummary(guide);
  return new Map([
    ["summary.json", `${JSON.stringify(summary, null, 2)}\n`],
    ["summary.md", summaryMarkdown(guide)],
    ["summary.csv", summaryCsv(summary)],
  ]);
}

/** Renders the report's first screen as Markdown, for a pull request description. */
function summaryMarkdown(guide: Guide): string {
  const { results, conclusions, jobs, avoid, comparison } = guide;
  const { run } = results;
  const figures = [...figureNames(conclusions), ...distanceNames(results)];
  const texts = ["I need …", "Use", "Why", "Alternative"];
  const jobsTable = markdownTable(
    escapeCells([...texts, ...figures]),
    jobs.map((job) => escapeCells([...cells(job), ...distanceFigures(results, job.take)])),
    (column) => column >= texts.length,
  );
  const paragraphs = [
    `**Load lab: ${escapeMarkdown(trustText(results.trust))}**`,
    list(doubtTexts(results.trust)),
    comparison === null ? "" : formatChanges(comparison),
    ...[keyValueTable(results) ?? rankingTable(guide) ?? []].flat().map(formatTable),
    conclusions.hasLoads ? jobsTable : "",
    list(statements(conclusions).map(({ label, text }) => `${label}: ${text}`)),
    avoid.length === 0 ? "" : `**Avoid**\n\n${list(avoid.map(avoidText))}`,
    conclusions.hasLoads ? escapeMarkdown(figuresNote(guide)) : "",
    ...[...throughputTables(results), ...scenarioTables(results)].map(formatTable),
    `Run \`${run.id}\`, ${escapeMarkdown(run.target.name)}.`,
  ];
  return `${paragraphs.filter((text) => text !== "").join("\n\n")}\n`;
}

function formatTable({ title, columns, rows, notes }: TextTable): string {
  const table = markdownTable(escapeCells(columns), rows.map(escapeCells));
  return [`**${title}**`, table, list(notes)].join("\n\n");
}

function formatChanges(comparison: Comparison): string {
  const different = comparison.rows.filter(({ difference }) => difference !== "none");
  const details = list([...different.map(formatMetricChange), ...comparison.caveats]);
  const headline = `**Changed ${escapeMarkdown(formatChangeCounts(comparison))}**`;
  return details === "" ? headline : `${headline}\n\n${details}`;
}

function cells({ need, take, reason, instead, otherwise, figures }: Advice): string[] {
  const others = instead.map(({ pattern, difference }) => `Or ${pattern}: ${difference}`);
  return [need, take ?? "nothing", [reason, ...others].join(" "), otherwise, ...figures];
}

const escapeCells = (cells: readonly string[]): string[] => cells.map(escapeMarkdown);

const list = (items: readonly string[]): string =>
  items.map((item) => `- ${escapeMarkdown(item)}`).join("\n");

/** Escapes text from the run, so that it cannot create markup, split a table cell or @-mention a user. */
const escapeMarkdown = (text: string): string =>
  text
    .replace(/[\\`*_{}[\]<>|#]/g, "\\$&")
    .replace(/\s+/g, " ")
    .replaceAll("@", "@\u200b");

type Cell = string | number | boolean | null;

/** Rows end with CRLF (RFC 4180). */
const ROW_END = "\r\n";

type Columns = Readonly<Record<string, (pattern: PatternSummary, summary: Summary) => Cell>>;

const COLUMNS: Columns = {
  run: (_, { run }) => run,
  target: (_, { target }) => target,
  pattern: ({ pattern }) => pattern,
  ok: ({ ok }) => ok,
  callers: ({ callers }) => callers,
  mean_ms: ({ meanMs }) => meanMs?.value ?? null,
  p50_ms: ({ p50Ms }) => p50Ms,
  p95_ms: ({ p95Ms }) => p95Ms,
  p99_ms: ({ p99Ms }) => p99Ms,
  capacity_per_second: ({ capacityPerSecond }) => capacityPerSecond?.value ?? null,
  p99_at_work_ms: ({ p99AtWorkMs }) => p99AtWorkMs,
  answers: ({ answers }) => answers,
  wrong_answers: ({ wrongAnswers }) => wrongAnswers,
  usd_per_million: ({ usdPerMillion }) => usdPerMillion,
  longest_outage_ms: ({ longestOutageMs }) => longestOutageMs,
  avoid: ({ pattern }, { avoid }) =>
    avoid
      .filter((one) => one.pattern === pattern)
      .map(({ when, reason }) => [when, reason].filter((text) => text !== "").join(": "))
      .join("; "),
  generator: (_, { generator }) => generator,
  sustained_per_second: ({ sustainedPerSecond }) => sustainedPerSecond,
  slowdown: ({ slowdown }) => slowdown?.value ?? null,
  drift: ({ drift }) => drift,
  outage_failed_share: ({ outage }) => outage?.failedShare ?? null,
  outage_lost_writes: ({ outage }) => outage?.lostWrites ?? null,
  far_mean_ms: ({ distance }) => distance?.far.meanMs.value ?? null,
  far_read_ms: ({ distance }) => distance?.far.readMs?.value ?? null,
  far_write_ms: ({ distance }) => distance?.far.writeMs?.value ?? null,
  hot_key_per_second: ({ hotKey }) => hotKey?.perSecond.value ?? null,
  hot_key_longest_wait_ms: ({ hotKey }) => hotKey?.longestWaitMs ?? null,
  hot_key_lost_updates: ({ hotKey }) => hotKey?.lostUpdates ?? null,
  disturbed: (_, { disturbed }) => disturbed,
};

/** Appended if the run held an overload. */
const THROUGHPUT_COLUMNS: Columns = {
  generator_cpu_share: ({ generatorCpuShare }) => generatorCpuShare ?? null,
  overload_failed_share: ({ overload }) => overload?.failedShare ?? null,
  overload_retained_throughput: ({ overload }) => overload?.retainedThroughput ?? null,
  overload_recovered: ({ overload }) => overload?.hasRecovered ?? null,
};

/** One row for each pattern, for spreadsheets. */
function summaryCsv(summary: Summary): string {
  const hasOverload = summary.patterns.some(({ overload }) => overload !== undefined);
  const columns = { ...COLUMNS, ...(hasOverload && THROUGHPUT_COLUMNS) };
  const rows: Cell[][] = [
    Object.keys(columns),
    ...summary.patterns.map((pattern) =>
      Object.values(columns).map((getCell) => getCell(pattern, summary)),
    ),
  ];
  return rows.map((row) => row.map(csvCell).join(",") + ROW_END).join("");
}

/**
 * Prefixes text that a spreadsheet would interpret as a formula with an apostrophe (OWASP, "CSV injection"). Numbers,
 * including negative ones, are left as they are.
 */
export function csvCell(cell: Cell): string {
  if (typeof cell !== "string") return cell === null ? "" : String(cell);
  const text = /^[=+\-@\t\r]/.test(cell) ? `'${cell}` : cell;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
