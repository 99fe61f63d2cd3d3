/**
 * @module
 * Decides whether an operation has regressed, from its timings in several pairs of processes. One pair is not enough:
 * two processes of the same bundle differ by a few percent for as long as they run.
 */
import { median } from "../statistics/quantile.ts";
import type { Timing } from "./interleaved-timing.ts";

/** An operation is measured again only if its relative difference so far is at least this large. */
const REMEASURE_THRESHOLD = 0.035;
/** The smallest relative difference that is reported. */
const REPORT_THRESHOLD = 0.05;

export type SpeedChange = "slower" | "faster" | "same";

const medianRatio = (timings: readonly Timing[]) => median(timings.map(({ ratio }) => ratio));
const differsBy = (timings: readonly Timing[], fraction: number) =>
  Math.abs(Math.log(medianRatio(timings))) >= Math.log(1 + fraction);

export const needsRemeasuring = (timings: readonly Timing[]): boolean =>
  differsBy(timings, REMEASURE_THRESHOLD);

/** Reports a difference if its median reaches the threshold and every pair reaches at least half of the threshold. */
export function classifyChange(timings: readonly Timing[]): SpeedChange {
  if (!differsBy(timings, REPORT_THRESHOLD)) return "same";
  if (timings.every(({ ratio }) => ratio > 1 + REPORT_THRESHOLD / 2)) return "slower";
  return timings.every(({ ratio }) => ratio < 1 - REPORT_THRESHOLD / 2) ? "faster" : "same";
}

/** Formats a table of all operations, followed by a summary. */
export function formatComparison(results: ReadonlyMap<string, readonly Timing[]>): string {
  const percent = (ratio: number) => `${ratio < 1 ? "" : "+"}${((ratio - 1) * 100).toFixed(1)}%`;
  const line = (id: string, ms: string, change: string, rest: string) =>
    `  ${id.padEnd(20)}${ms.padStart(9)}${change.padStart(10)}   ${rest}`.trimEnd();
  const lines = [...results].map(([id, timings]) => {
    const ms = `${median(timings.map(({ oldMs }) => oldMs)).toFixed(2)} ms`;
    const verdict = classifyChange(timings);
    const pairRatios =
      timings.length > 1 ? timings.map(({ ratio }) => percent(ratio)).join(", ") : "";
    const rest = `${(verdict === "same" ? "" : verdict).padEnd(8)}${pairRatios}`;
    return line(id, ms, percent(medianRatio(timings)), rest);
  });
  const summary = (["slower", "faster"] as const).flatMap((verdict) => {
    const ids = [...results].filter(([, all]) => classifyChange(all) === verdict).map(([id]) => id);
    return ids.length === 0 ? [] : [`The new version is ${verdict} in ${ids.join(", ")}.`];
  });
  return [
    line("operation", "old", "new", "verdict in each pair"),
    ...lines,
    "",
    summary.join("\n") || `No difference of ${REPORT_THRESHOLD * 100}% or more was found.`,
  ].join("\n");
}
