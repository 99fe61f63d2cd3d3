/** @module The results with many callers as tables of plain text, for the report, the terminal and the summary. */
import { percent, percentText, quantileText, rateText, timeText } from "../statistics/format.ts";
import type { Results } from "../statistics/results.ts";
import type { TextTable } from "./scenario-tables.ts";

const BUSY_NOTE = "The machine was busy, so these figures may differ on a quiet one.";

/** Leaves out the tables whose loads the run did not send. */
export const throughputTables = (results: Results): TextTable[] =>
  [peakTable(results), overloadTable(results)].filter(({ rows }) => rows.length > 0);

function peakTable({ patterns, peakRatios, limit, trust }: Results): TextTable {
  const overLimit = patterns.flatMap(({ pattern, capacity }) =>
    (capacity?.atPeak?.limitMs ?? 0) >= limit.ms ? pattern.id : [],
  );
  return {
    id: "peak",
    title: "Peak throughput",
    columns: ["Pattern", "Peak", "Callers", quantileText(limit.quantile), "Generator's CPU"],
    rows: patterns.flatMap(({ pattern, capacity }) => {
      if (!capacity?.perSecond || !capacity.atPeak) return [];
      const { limitMs, generatorCpuShare: share } = capacity.atPeak;
      return [
        [
          pattern.id,
          rateText(capacity.perSecond.value),
          String(capacity.callers),
          timeText(limitMs),
          share === null ? "–" : percentText(share),
        ],
      ];
    }),
    notes: [
      "Each pattern is measured at its best number of callers. The last column is the load generator's share of the machine's CPU, which the service could not use.",
      ...(peakRatios.length > 0
        ? ["The patterns took turns, and are compared round by round."]
        : []),
      ...(overLimit.length > 0
        ? [
            `These met the limit of ${timeText(limit.ms)} when their callers were chosen, but not in their turns: ${overLimit.join(", ")}.`,
          ]
        : []),
      ...(trust.isDisturbed ? [BUSY_NOTE] : []),
    ],
  };
}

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
      ...(held.some(({ isMachineBusy }) => isMachineBusy) ? [BUSY_NOTE] : []),
    ],
  };
}
