/**
 * @module
 * Decides whether an operation has regressed, from its timings in several pairs of processes. One pair is not enough:
 * two processes of the same bundle differ by a few percent for as long as they run.
 */
import { median } from "../statistics/quantile.ts";
import type { Timing } from "./interleaved-timing.ts";

/** An operation is measured again only if its relative difference so far is at least this large. */
const SUSPECT = 0.035;
/** The smallest relative difference that is reported. */
const NAMED = 0.05;

export type Verdict = "slower" | "faster" | "same";

const ratioOf = (timings: readonly Timing[]) => median(timings.map(({ ratio }) => ratio));
const differsBy = (timings: readonly Timing[], part: number) =>
  Math.abs(Math.log(ratioOf(timings))) >= Math.log(1 + part);

export const isSuspect = (timings: readonly Timing[]): boolean => differsBy(timings, SUSPECT);

/** Reports a difference if its median reaches the threshold and every pair reaches at least half of the threshold. */
export function verdictOf(timings: readonly Timing[]): Verdict {
  if (!differsBy(timings, NAMED)) return "same";
  if (timings.every(({ ratio }) => ratio > 1 + NAMED / 2)) return "slower";
  return timings.every(({ ratio }) => ratio < 1 - NAMED / 2) ? "faster" : "same";
}

/** Formats a table of all operations, followed by a summary. */
export function verdictText(results: ReadonlyMap<string, readonly Timing[]>): string {
  const percent = (ratio: number) => `${ratio < 1 ? "" : "+"}${((ratio - 1) * 100).toFixed(1)} %`;
  const line = (id: string, ms: string, change: string, rest: string) =>
    `  ${id.padEnd(20)}${ms.padStart(9)}${change.padStart(10)}   ${rest}`.trimEnd();
  const lines = [...results].map(([id, timings]) => {
    const ms = `${median(timings.map(({ oldMs }) => oldMs)).toFixed(2)} ms`;
    const verdict = verdictOf(timings);
    const each = timings.length > 1 ? timings.map(({ ratio }) => percent(ratio)).join(", ") : "";
    const rest = `${(verdict === "same" ? "" : verdict).padEnd(8)}${each}`;
    return line(id, ms, percent(ratioOf(timings)), rest);
  });
  const named = (["slower", "faster"] as const).flatMap((verdict) => {
    const ids = [...results].filter(([, all]) => verdictOf(all) === verdict).map(([id]) => id);
    return ids.length === 0 ? [] : [`The new version is ${verdict} in ${ids.join(", ")}.`];
  });
  return [
    line("operation", "old", "new", "verdict in each pair"),
    ...lines,
    "",
    named.join("\n") || `No difference of ${NAMED * 100} % or more was found.`,
  ].join("\n");
}
