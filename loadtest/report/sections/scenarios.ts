/** @module The comparison of the key-value patterns on the first screen, and a section for each scenario and throughput table. */

import type { Guide } from "../../recommendations/guide.ts";
import {
  keyValueTable,
  OUTAGE_COLUMNS,
  scenarioTables,
} from "../../recommendations/scenario-tables.ts";
import { throughputTables } from "../../recommendations/throughput-tables.ts";
import type { Chart } from "../charts/draw.ts";
import { figure } from "../figures.ts";
import { element, join, type Markup } from "../markup.ts";
import { list, numericColumn, paragraph, section, table } from "./table.ts";

const TEXT_COLUMNS = ["Pattern", "Database", ...Object.values(OUTAGE_COLUMNS), "Guarantee"];

const toColumn = (name: string) => (TEXT_COLUMNS.includes(name) ? name : numericColumn(name));

export function keyValueComparison({ results }: Guide): Markup | null {
  const overview = keyValueTable(results);
  if (overview === null) return null;
  return join([
    table(overview.title, overview.columns.map(toColumn), overview.rows),
    element("p", { class: "soft" }, overview.notes.join(" ")),
  ]);
}

export const chartGrid = (charts: readonly Chart[]): Markup | null =>
  charts.length === 0 ? null : element("div", { class: "charts" }, ...charts.map(figure));

export const scenarioSections = ({ results }: Guide, outageCharts: readonly Chart[]): Markup[] =>
  [...throughputTables(results), ...scenarioTables(results)].map(
    ({ id, title, columns, rows, notes }) =>
      section(
        id,
        title,
        paragraph(notes[0] ?? ""),
        id === "faults" ? chartGrid(outageCharts) : null,
        table(null, columns.map(toColumn), rows),
        notes.length < 2 ? null : element("div", { class: "soft" }, list(notes.slice(1))),
      ),
  );
