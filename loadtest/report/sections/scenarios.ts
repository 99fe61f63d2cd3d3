/** @module The comparison of the key-value patterns on the first screen, and a section for each scenario and throughput table. */

import type { Guide } from "../../recommendations/guide.ts";
import {
  keyValueTable,
  OUTAGE_COLUMNS,
  scenarioTables,
  type TextTable,
} from "../../recommendations/scenario-tables.ts";
import { throughputTables } from "../../recommendations/throughput-tables.ts";
import type { Chart } from "../charts/draw.ts";
import { figure } from "../figures.ts";
import { element, join, type Markup } from "../markup.ts";
import { details, list, numericColumn, paragraph, section, table } from "./table.ts";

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

/**
 * Renders the throughput and scenario tables. Most are collapsed, because the first screen sums them up, unless the run
 * measured nothing else. The timelines of the faults are always collapsed.
 */
export function scenarioSections(
  { results, conclusions }: Guide,
  outageCharts: readonly Chart[],
): Record<"expanded" | "collapsed", Markup[]> {
  const tables = [...scenarioTables(results), ...throughputTables(results)];
  const isExpanded = ({ id }: TextTable) =>
    conclusions.hasLoads ? id === "outage" : id !== "faults";
  const content = ({ id, columns, rows, notes }: TextTable) => [
    paragraph(notes[0] ?? ""),
    id === "faults" ? chartGrid(outageCharts) : null,
    table(null, columns.map(toColumn), rows),
    notes.length < 2 ? null : element("div", { class: "soft" }, list(notes.slice(1))),
  ];
  return {
    expanded: tables.filter(isExpanded).map((one) => section(one.id, one.title, ...content(one))),
    collapsed: tables
      .filter((one) => !isExpanded(one))
      // A browser expands a collapsed section when a link points at something inside it.
      .map((one) => details(one.title, element("div", { id: one.id }, ...content(one)))),
  };
}
