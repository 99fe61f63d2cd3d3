/** @module The first screen of the report for the terminal, at most 100 columns wide. */

import { type Advice, figureNames } from "../recommendations/advice.ts";
import { statements } from "../recommendations/conclusion-texts.ts";
import { distanceText } from "../recommendations/distance.ts";
import type { Guide } from "../recommendations/guide.ts";
import {
  avoidText,
  doubtTexts,
  figuresNote,
  formatChangeCounts,
  formatMetricChange,
  nothingToAvoidText,
  quickRunNotes,
  trustText,
} from "../recommendations/headlines.ts";
import { rankingTable } from "../recommendations/ranking-table.ts";
import { scenarioTables, type TextTable } from "../recommendations/scenario-tables.ts";
import { throughputTables } from "../recommendations/throughput-tables.ts";
import type { Comparison } from "../statistics/compare.ts";
import { timeText } from "../statistics/format.ts";
import type { Results } from "../statistics/results.ts";

export const COLUMNS_MAX = 100;
const INDENT = 9;

export function guideText(guide: Guide): string {
  const { results, conclusions, comparison } = guide;
  const avoid =
    guide.avoid.length === 0 ? [`none: ${nothingToAvoidText(guide)}`] : guide.avoid.map(avoidText);
  return [
    "KEY-VALUE PATTERNS: WHICH ONE, AND WHAT IT COSTS",
    ...wrap(trustText(results.trust), ""),
    ...doubtTexts(results.trust).flatMap((doubt) => wrap(doubt, "  ")),
    "",
    ...(conclusions.hasLoads && !results.run.settings?.isQuick
      ? [
          row("I need …", "Use", figureNames(conclusions)),
          ...guide.jobs.flatMap((job) => jobLines(job, results)),
          "",
          ...wrap(figuresNote(guide), ""),
          "",
        ]
      : []),
    ...rankingLines(guide),
    ...[...throughputTables(results), ...scenarioTables(results)]
      .filter(({ id }) => id !== "peak" || !results.trust.isDisturbed)
      .flatMap(tableLines),
    ...wrapWithLabel(
      "RESULTS",
      statements(conclusions).map(({ label, text }) => `${label}: ${text}`),
    ),
    ...wrapWithLabel(
      "LIMITERS",
      results.limiters.map(({ name, meanMs }) => `${name}: ${timeText(meanMs.value)} per check`),
    ),
    ...wrapWithLabel("AVOID", avoid),
    ...(comparison === null ? [] : wrapWithLabel("CHANGED", changeLines(comparison))),
    ...wrapWithLabel("NEXT", quickRunNotes(results.run)),
  ].join("\n");
}

/** Returns no lines if the run has no ranking. */
export function rankingLines(guide: Guide): string[] {
  const table = rankingTable(guide);
  return table === null ? [] : tableLines(table);
}

const jobLines = (
  { need, take, reason, figures, instead, otherwise }: Advice,
  results: Results,
): string[] => [
  row(need, take ?? "nothing", figures),
  ...[
    reason,
    ...(take === null ? [] : [distanceText(results, take)]),
    ...instead.map(
      ({ pattern, difference }) => `Or ${pattern}: ${difference} ${distanceText(results, pattern)}`,
    ),
    `Alternative: ${otherwise}`,
  ].flatMap((text) => wrap(text, "  ")),
];

const row = (need: string, take: string, [time = "", rate = "", price = ""]: readonly string[]) =>
  need.padEnd(42) + take.padEnd(19) + time.padStart(10) + rate.padStart(10) + price.padStart(18);

function tableLines({ title, columns, rows, notes }: TextTable): string[] {
  const all = [columns, ...rows];
  const pad = (cell: string, column: number) => {
    const width = Math.max(...all.map((cells) => cells[column]?.length ?? 0));
    return column === 0 ? cell.padEnd(width) : cell.padStart(width);
  };
  return [
    title.toUpperCase(),
    ...all.map((cells) => cells.map(pad).join("  ")),
    ...notes.flatMap((note) => wrap(note, "  ")),
    "",
  ];
}

const changeLines = (comparison: Comparison): string[] => [
  formatChangeCounts(comparison),
  ...comparison.rows.filter(({ difference }) => difference !== "none").map(formatMetricChange),
  ...comparison.caveats,
];

/** Wraps the texts with a hanging indent, and puts the label in front of the first line. */
function wrapWithLabel(label: string, texts: readonly string[]): string[] {
  const lines = texts.flatMap((text) => wrap(text, " ".repeat(INDENT)));
  return lines.map((line, index) => (index === 0 ? label.padEnd(INDENT) + line.trimStart() : line));
}

/** Word-wraps a text, and starts every line with `indent`. */
function wrap(text: string, indent: string): string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of text.split(" ")) {
    if (line !== "" && indent.length + line.length + 1 + word.length > COLUMNS_MAX) {
      lines.push(indent + line);
      line = word;
    } else line = line === "" ? word : `${line} ${word}`;
  }
  return [...lines, indent + line];
}
