/** @module This run beside the numbers of the source article. */
import { callersText, compact, percent, whole } from "../../statistics/format.ts";
import { callersOf, type PatternResult, type Results } from "../../statistics/results.ts";
import { ARTICLE_ERRORS, ARTICLE_SOURCE, articleOf } from "../article-baseline.ts";
import { element, type Markup } from "../markup.ts";
import { details, number, paragraph, table } from "./table.ts";

const ONE_LOAD = "The 50,000 requests were sent once, and the 10,000 are the first of them.";

/** What the marks in the charts are. */
export function chartsNote({ run, patterns }: Results): Markup {
  const callers = callersOf(patterns);
  const isOneLoad = run.sessions.some(({ loads }) => loads.some(({ firstTiers }) => firstTiers));
  const text =
    callers === 1
      ? `One caller sends each request after the previous response, as in the source article. ◆ and dashed lines are the article's numbers, from ${ARTICLE_SOURCE.stack} on another machine.`
      : `${callersText(callers)} share the requests. The source article measured one caller, so its numbers are not shown.`;
  return paragraph(text, isOneLoad ? ` ${ONE_LOAD}` : null);
}

/** The numbers of the marks, or `null` if the run cannot be compared with the article. */
export function articleSection(patterns: readonly PatternResult[]): Markup | null {
  if (callersOf(patterns) !== 1) return null;
  const { pattern, rate } = ARTICLE_ERRORS;
  const columns = ["Answers/s", "Mean, ms", "P95, ms", "P99, ms", "Memory, MiB"];
  return details(
    "This run compared with the source article",
    paragraph(
      `The first number is the article's, the second this run's. In the article ${percent(rate, 1)} of the 50,000 requests to ${pattern} failed. The article: `,
      element("code", {}, ARTICLE_SOURCE.url.replace("https://", "")),
    ),
    table(
      null,
      ["Pattern", number("Requests"), ...columns.map(number)],
      patterns.flatMap(({ pattern: { id }, response }) =>
        response.flatMap((one) => {
          const [theirs] = articleOf(id, one.tier);
          if (theirs === undefined) return [];
          const pairs: [number, number | undefined][] = [
            [theirs.perSecond, one.perSecond.value],
            [theirs.meanMs, one.meanMs.value],
            [theirs.p95Ms, one.p95Ms?.value],
            [theirs.p99Ms, one.p99Ms?.value],
            [theirs.memoryMib, one.workerMib ?? undefined],
          ];
          const cells = pairs.map(
            ([article, run]) => `${compact(article)} · ${run === undefined ? "–" : compact(run)}`,
          );
          return [[id, whole(one.requests), ...cells]];
        }),
      ),
    ),
  );
}
