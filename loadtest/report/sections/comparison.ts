import { changedText, changeText, METRICS } from "../../recommendations/headlines.ts";
import type { ComparedMetric, Comparison } from "../../statistics/compare.ts";
import { ms, whole } from "../../statistics/format.ts";
import { element, join, type Markup } from "../markup.ts";
import { details, list, number, paragraph, table } from "./table.ts";

/** Summarizes for the first screen how many metrics changed, and which got worse. */
export function changes(comparison: Comparison): Markup {
  const worse = comparison.rows.filter(({ difference }) => difference === "worse");
  return join([
    element("b", { class: worse.length > 0 ? "bad" : undefined }, "Changed"),
    ` ${changedText(comparison)}.`,
    comparison.caveats.length === 0 ? null : " The runs are hard to compare: see below.",
    worse.length === 0 ? null : list(worse.map(changeText)),
  ]);
}

const valueText = (metric: ComparedMetric, value: number): string =>
  metric === "capacity" ? `${whole(value)}/s` : `${ms(value)} ms`;

export function comparisonSection(comparison: Comparison): Markup {
  const { baselineId, caveats, rows } = comparison;
  return details(
    `Comparison with run ${baselineId}`,
    caveats.length === 0 ? null : list(caveats),
    paragraph(
      "A difference is reported only if the 95 % intervals do not overlap and one number is 1.25 times the other, or twice for the P99. For smaller differences, benchmark both commits: npm run bench.",
    ),
    table(
      null,
      [
        "Pattern",
        "Measurement",
        number("Before"),
        number("This run"),
        number("Ratio"),
        "Difference",
      ],
      rows.map(({ pattern, metric, now, before, difference }) => [
        pattern,
        METRICS[metric],
        valueText(metric, before),
        valueText(metric, now),
        (now / before).toFixed(2),
        difference === "none"
          ? "not distinguishable"
          : element("b", { class: difference === "worse" ? "bad" : "good" }, difference),
      ]),
    ),
  );
}
