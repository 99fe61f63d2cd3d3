import { changedText, changeText, METRICS, machineText } from "../../advise/headlines.ts";
import type { ComparedMetric, Comparison } from "../../numbers/compare.ts";
import { ms, whole } from "../../numbers/format.ts";
import { element, join, type Markup } from "../markup.ts";
import { details, list, number, paragraph, table } from "./table.ts";

/** For the first screen: how many numbers changed, and which of them are worse. */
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
  const machine = machineText(comparison);
  return details(
    `Comparison with run ${baselineId}`,
    caveats.length === 0 ? null : list(caveats),
    paragraph(
      "A difference is named only if it is larger than what the same code shows from repeat to repeat and from run to run.",
    ),
    machine && paragraph(machine),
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
      rows.map(({ pattern, metric, now, before, ratio, difference }) => [
        pattern,
        METRICS[metric],
        valueText(metric, before),
        valueText(metric, now),
        `${ratio.value.toFixed(2)} (${ratio.low.toFixed(2)} to ${ratio.high.toFixed(2)})`,
        difference === "none"
          ? "not distinguishable"
          : element("b", { class: difference === "worse" ? "bad" : "good" }, difference),
      ]),
    ),
  );
}
