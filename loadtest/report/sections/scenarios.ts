/** @module The comparison of the key-value patterns on the first screen, and a section for each scenario. */
import { choices } from "../../recommendations/conclusion-texts.ts";
import type { Guide } from "../../recommendations/guide.ts";
import {
  keyValueTable,
  OUTAGE_COLUMNS,
  scenarioTables,
} from "../../recommendations/scenario-tables.ts";
import type { Chart } from "../charts/draw.ts";
import { figure } from "../figures.ts";
import { element, join, type Markup } from "../markup.ts";
import { list, numericColumn, paragraph, section, table } from "./table.ts";

const TEXT_COLUMNS = ["Pattern", "Database", ...Object.values(OUTAGE_COLUMNS), "Guarantee"];

const toColumn = (name: string) => (TEXT_COLUMNS.includes(name) ? name : numericColumn(name));

const withCodeSpans = (text: string) =>
  text.split("`").map((part, index) => (index % 2 === 0 ? part : element("code", {}, part)));

export function keyValueComparison({ results, conclusions }: Guide): Markup | null {
  const overview = keyValueTable(results);
  if (overview === null) return null;
  const items = choices(conclusions, results).map(({ label, text }) =>
    join([element("b", {}, `${label}:`), " ", ...withCodeSpans(text)]),
  );
  return join([
    table(overview.title, overview.columns.map(toColumn), overview.rows),
    element("p", { class: "soft" }, overview.notes.join(" ")),
    items.length === 0 ? null : list(items),
  ]);
}

export const chartGrid = (charts: readonly Chart[]): Markup | null =>
  charts.length === 0 ? null : element("div", { class: "charts" }, ...charts.map(figure));

export const scenarioSections = ({ results }: Guide, outageCharts: readonly Chart[]): Markup[] =>
  scenarioTables(results).map(({ id, title, columns, rows, notes }) =>
    section(
      id,
      title,
      paragraph(notes[0] ?? ""),
      id === "faults" ? chartGrid(outageCharts) : null,
      table(null, columns.map(toColumn), rows),
      notes.length < 2 ? null : element("div", { class: "soft" }, list(notes.slice(1))),
    ),
  );
