/** @module The patterns in the order of their mean response time, for the terminal, the report and the summary. */
import { costRange } from "../../local/cli/costs/docs-table.ts";
import { readRecordedCounts } from "../../local/cli/costs/recorded-counts.ts";
import type { PatternId } from "../../shared/patterns.ts";
import { timeText } from "../statistics/format.ts";
import { isInterleaved } from "../statistics/load-numbers.ts";
import type { Results } from "../statistics/results.ts";
import { resolutionText } from "./conclusion-texts.ts";
import { distanceFigures } from "./distance.ts";
import type { Guide } from "./guide.ts";
import type { TextTable } from "./scenario-tables.ts";

/** Returns `null` if no pattern has been measured in turns, or if those measurements are unusable. */
export function rankingTable({ results, conclusions }: Guide): TextTable | null {
  const { entries, pairs } = conclusions.standing("mean");
  const sorted = entries.toSorted((a, b) => a.estimate.value - b.estimate.value);
  const [fastest] = sorted;
  const interleaved = results.run.sessions.filter(isInterleaved);
  if (!results.trust.hasRanking || fastest === undefined || interleaved.length === 0) return null;
  const isDisturbed = interleaved.some(({ disturbances = [] }) => disturbances.length > 0);
  const tails = isDisturbed ? [] : conclusions.standing("p99").entries;
  const rows = sorted.map(({ pattern, estimate }) => {
    const tail = tails.find((one) => one.pattern === pattern);
    return [
      pattern,
      String(1 + pairs.filter(({ worse }) => worse === pattern).length),
      relativeTimeText(results, { pattern, fastest: fastest.pattern }),
      `${isDisturbed ? "~" : ""}${timeText(estimate.value)}`,
      tail === undefined ? "–" : timeText(tail.estimate.value),
      distanceFigures(results, pattern)[0] ?? "–",
      costRange(readRecordedCounts()[pattern] ?? {}),
    ];
  });
  return {
    id: "ranking",
    title: "Ranking by response time, with one caller",
    columns: ["Pattern", "Rank", "Relative time", "Mean", "P99", "Round trips", "Price range"],
    rows,
    notes: [
      "Each pattern runs its own workload, so compare only those that do your job. Its rank is 1 plus the number of patterns that are clearly faster. Prices are per million, from its cheapest operation to its most expensive.",
      ...(results.run.method === "concurrent"
        ? [
            "Method: the patterns sent each round at the same time, with one caller each, so they shared the deployment and its stores.",
          ]
        : []),
      ...(rows.length > 1 ? [resolutionText(conclusions, results)] : []),
      ...(isDisturbed
        ? ["~ The machine was busy, so this time is too high, and the P99 is withheld."]
        : []),
    ],
  };
}

/** `1.25× (1.17–1.33)` */
function relativeTimeText(
  { ratios }: Results,
  { pattern, fastest }: Readonly<Record<"pattern" | "fastest", PatternId>>,
): string {
  if (pattern === fastest) return "baseline";
  const pair = ratios.find((one) =>
    [one.pattern, one.other].every((id) => id === pattern || id === fastest),
  );
  if (pair === undefined) return "–";
  const { value, low, high } = pair.ratio;
  const factors = pair.pattern === pattern ? [value, low, high] : [1 / value, 1 / high, 1 / low];
  const [middle, from, to] = factors.map((factor) => factor.toFixed(2));
  return `${middle}× (${from}–${to})`;
}
