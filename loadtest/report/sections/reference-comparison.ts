/**
 * @module
 * Compares this run with the reference figures.
 */
import { callersText, compact, percent, whole } from "../../statistics/format.ts";
import { callerCount, type PatternResult, type Results } from "../../statistics/results.ts";
import { element, type Markup } from "../markup.ts";
import { findReference, REFERENCE_ERRORS, REFERENCE_SOURCE } from "../reference-figures.ts";
import { details, number, paragraph, table } from "./table.ts";

const ONE_LOAD =
  "The series of 50,000 requests ran once, and the figures for 10,000 come from its first 10,000.";

/** Explains the reference marks in the charts. */
export function chartsNote({ run, patterns }: Results): Markup {
  const callers = callerCount(patterns);
  const isOneLoad = run.sessions.some(({ loads }) => loads.some(({ firstTiers }) => firstTiers));
  const text =
    callers === 1
      ? `One caller sends each request after the previous response. ◆ and dashed lines are reference figures: published measurements of the same ten patterns, implemented in ${REFERENCE_SOURCE.stack} and run with one caller on another machine. They show the order of magnitude, and are not a like-for-like comparison.`
      : `${callersText(callers)} share the requests.`;
  return paragraph(text, isOneLoad ? ` ${ONE_LOAD}` : null);
}

/** Tabulates the reference figures next to this run's. Returns `null` if the two are not comparable. */
export function referenceSection(patterns: readonly PatternResult[]): Markup | null {
  if (callerCount(patterns) !== 1) return null;
  const { pattern, rate } = REFERENCE_ERRORS;
  const columns = ["Responses/s", "Mean, ms", "P95, ms", "P99, ms", "Memory, MiB"];
  return details(
    "This run compared with the reference figures",
    paragraph(
      `Each cell shows the reference figure, followed by this run's. In the reference, ${percent(rate, 1)} of the 50,000 requests to ${pattern} failed. Source: `,
      element("code", {}, REFERENCE_SOURCE.url.replace("https://", "")),
    ),
    table(
      null,
      ["Pattern", number("Requests"), ...columns.map(number)],
      patterns.flatMap(({ pattern: { id }, response }) =>
        response.flatMap((result) => {
          const [theirs] = findReference(id, result.tier);
          if (theirs === undefined) return [];
          const pairs: [number, number | undefined][] = [
            [theirs.perSecond, result.perSecond.value],
            [theirs.meanMs, result.meanMs.value],
            [theirs.p95Ms, result.p95Ms?.value],
            [theirs.p99Ms, result.p99Ms?.value],
            [theirs.memoryMib, result.workerMib ?? undefined],
          ];
          const cells = pairs.map(
            ([reference, run]) =>
              `${compact(reference)} · ${run === undefined ? "–" : compact(run)}`,
          );
          return [[id, whole(result.requests), ...cells]];
        }),
      ),
    ),
  );
}
