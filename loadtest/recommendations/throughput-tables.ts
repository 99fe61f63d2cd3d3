/** @module The results with many callers as tables of plain text, for the report, the terminal and the summary. */
import { percent, percentText } from "../statistics/format.ts";
import type { Results } from "../statistics/results.ts";
import type { TextTable } from "./scenario-tables.ts";

/** Leaves out the tables whose loads the run did not send. */
export const throughputTables = (results: Results): TextTable[] =>
  [overloadTable(results)].filter(({ rows }) => rows.length > 0);

function overloadTable({ patterns }: Results): TextTable {
  const held = patterns.flatMap(({ pattern, overload }) =>
    overload === null ? [] : { id: pattern.id, ...overload },
  );
  return {
    id: "overload",
    title: "Under a held overload",
    columns: ["Pattern", "Failed requests", "Retained throughput", "Recovered"],
    rows: held.map(({ id, failedShare, retainedThroughput, hasRecovered }) => [
      id,
      percentText(failedShare),
      percent(retainedThroughput),
      hasRecovered ? "yes" : "no",
    ]),
    notes: [
      `${held[0]?.callers} callers sent requests for ${held[0]?.seconds} seconds. Their throughput is relative to the fastest level before. A pattern has recovered if a few callers then get at least half of their earlier rate, and at most 1% errors.`,
      ...(held.some(({ isMachineBusy }) => isMachineBusy)
        ? ["The machine was busy, so these figures may differ on a quiet one."]
        : []),
    ],
  };
}
