/** @module `summary.md`: the first screen of the report, for the description of a pull request. */

import type { Comparison } from "../numbers/compare.ts";
import type { Results } from "../numbers/results.ts";
import type { Run } from "../run-file/schema.ts";
import { type Advice, figureNames } from "./advice.ts";
import type { Guide } from "./guide.ts";
import { avoidText, changedText, changeText, figuresNote, trustText } from "./headlines.ts";

export function summaryMarkdown(
  run: Run,
  results: Results,
  { jobs, avoid }: Guide,
  comparison: Comparison | null,
): string {
  const paragraphs = [
    `**Load lab: ${escaped(trustText(results.trust))}**`,
    list(results.trust.doubts),
    comparison === null ? "" : changes(comparison),
    [
      row(["I need …", "Take", "Why", "Something else", ...figureNames(results.patterns)]),
      "|---|---|---|---|--:|--:|--:|",
      ...jobs.map((job) => row(cells(job))),
    ].join("\n"),
    avoid.length === 0 ? "" : `**Avoid**\n\n${list(avoid.map(avoidText))}`,
    escaped(figuresNote(results)),
    `Run \`${run.id}\`, ${escaped(run.target.name)}.`,
  ];
  return `${paragraphs.filter((text) => text !== "").join("\n\n")}\n`;
}

function changes(comparison: Comparison): string {
  const different = comparison.rows.filter(({ difference }) => difference !== "none");
  const details = list([...different.map(changeText), ...comparison.caveats]);
  const headline = `**Changed ${escaped(changedText(comparison))}**`;
  return details === "" ? headline : `${headline}\n\n${details}`;
}

function cells({ need, take, reason, instead, otherwise, figures }: Advice): string[] {
  const others = instead.map(({ pattern, difference }) => `Or ${pattern}: ${difference}`);
  return [need, take ?? "nothing", [reason, ...others].join(" "), otherwise, ...figures];
}

const row = (cells: readonly string[]): string => `| ${cells.map(escaped).join(" | ")} |`;

const list = (items: readonly string[]): string =>
  items.map((item) => `- ${escaped(item)}`).join("\n");

/** Texts of the run are shown as they are: they form no markup, no table cell, and mention nobody. */
const escaped = (text: string): string =>
  text
    .replace(/[\\`*_{}[\]<>|#]/g, "\\$&")
    .replace(/\s+/g, " ")
    .replaceAll("@", "@\u200b");
