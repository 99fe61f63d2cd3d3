/** @module The charts of the scenarios: one that compares the key-value patterns, and the calls during each fault. */
import type { PatternId } from "../../../shared/patterns.ts";
import { callPriceText, FAULT_TEXTS, hotKeyTitle } from "../../recommendations/scenario-tables.ts";
import { KEY_VALUE_PATTERNS } from "../../recommendations/use-cases.ts";
import { type HotKeyResult, withVariants } from "../../scenarios/hot-key/results.ts";
import { roughRateText, roughTimeText, timeText } from "../../statistics/format.ts";
import { sumBy } from "../../statistics/load-numbers.ts";
import {
  defaultPasses,
  outageLengthText,
  summarizePasses,
} from "../../statistics/outage-summary.ts";
import type { Results } from "../../statistics/results.ts";
import { element, join } from "../markup.ts";
import { callsChart } from "./calls.ts";
import type { Chart, Drawing } from "./draw.ts";
import { estimateRow, type Legend, type Row, rowsChart } from "./rows.ts";

const HEADING_PX = 46;
const SHORTER = "Shorter is better";

const ISOLATES_LEGEND: Legend = ["Separate isolates", "Shared isolates"];

/** Draws a pattern's rates with separate and with shared isolates as one bar. Either can be the higher one. */
function rateRangeRow(
  passes: readonly HotKeyResult[],
  isTwoTone: boolean,
): Omit<Row, "name"> | undefined {
  if (passes.length === 0) return undefined;
  const rates = passes.map(({ perSecond }) => perSecond.value).sort((a, b) => a - b);
  const label = [...new Set(rates.map(roughRateText))].join("–").replace("/s–", "–");
  const separate = passes.find(({ isSpread }) => isSpread)?.perSecond.value ?? 0;
  const shared = passes.find(({ isSpread }) => !isSpread)?.perSecond.value ?? 0;
  return { ends: isTwoTone ? [separate, shared] : rates, label };
}

/** Stacks the scenarios' bar charts. Returns `null` unless there are two key-value patterns to compare. */
export function keyValueChart(results: Results): Chart | null {
  const { distance, hotKey } = results.scenarios;
  const ids = KEY_VALUE_PATTERNS.filter((id) =>
    results.patterns.some((one) => one.pattern.id === id),
  );
  const part = (
    heading: string,
    hint: string,
    rowOf: (id: PatternId) => Omit<Row, "name"> | undefined,
    { legend, extraRows = [] }: { legend?: Legend | undefined; extraRows?: readonly Row[] } = {},
  ) => {
    const rows = ids.map((name) => ({ name, ...(rowOf(name) ?? { ends: [], label: "no run" }) }));
    return rows.filter(({ ends }) => ends.length > 0).length < 2
      ? []
      : { heading, hint, ...rowsChart([...rows, ...extraRows], legend) };
  };
  const hotPasses = hotKey.flatMap(withVariants);
  const updates = hotPasses.filter(({ method }) => !method);
  const hasSpread = updates.some(({ isSpread }) => isSpread);
  const increments = rateRangeRow(
    hotPasses.filter(({ method }) => method === "increment"),
    hasSpread,
  );
  const down = results.scenarios.outage.find(({ fault }) => fault === "hang" || fault === "kill");
  const downFor = down ? ` for ${roughTimeText(down.faultEndMs - down.faultStartMs)}` : "";
  const parts = [
    part(`A database is down${downFor}: outage, in seconds`, SHORTER, (id) => {
      const passes = defaultPasses(results, id).filter(({ fault }) => fault !== "wipe");
      const outage = summarizePasses(passes);
      if (outage === null) return undefined;
      if (outage.isOnlyReset) return { ends: [], label: outageLengthText(outage) };
      const calls = outage.hasFailedCalls ? "errors" : "no errors";
      const effect = outage.lostWrites > 0 ? "lost writes" : calls;
      return {
        ends: outage.isMachineBusy ? [] : [outage.longestMs / 1_000],
        label: `${outageLengthText(outage)}, ${effect}`,
      };
    }),
    part(
      `${hotKeyTitle(results)}: updates/s`,
      "With update, unless stated. Longer is better",
      (id) =>
        rateRangeRow(
          updates.filter(({ pattern }) => pattern === id),
          hasSpread,
        ),
      {
        legend: hasSpread ? ISOLATES_LEGEND : undefined,
        // Only bloom-sstable, which is in the row above, has this method.
        extraRows: increments ? [{ name: "… with increment", ...increments }] : [],
      },
    ),
    part(`Stores ${distance[0]?.delayMs} ms away: mean response time, in ms`, SHORTER, (id) => {
      const one = distance.find(({ pattern, isMachineBusy }) => pattern === id && !isMachineBusy);
      return one && estimateRow(one.far.meanMs, timeText);
    }),
    part("Price per million calls, in dollars", SHORTER, (id) => {
      const usd = distance.find(({ pattern }) => pattern === id)?.usdPerMillion ?? null;
      return usd === null ? undefined : { ends: [usd], label: callPriceText(id, usd) };
    }),
  ].flat();
  if (parts.length === 0) return null;
  const stack = (size: "wide" | "narrow"): Drawing => {
    const heightOf = (some: typeof parts) => sumBy(some, (one) => HEADING_PX + one[size].height);
    const groups = parts.map((one, index) =>
      element(
        "g",
        { transform: `translate(0,${heightOf(parts.slice(0, index)) + HEADING_PX})` },
        element("text", { y: -22, "text-anchor": "start", "font-weight": 600 }, one.heading),
        element("text", { y: -6, "text-anchor": "start", fill: "var(--soft)" }, one.hint),
        one[size].content,
      ),
    );
    return { width: parts[0]?.[size].width ?? 0, height: heightOf(parts), content: join(groups) };
  };
  return {
    id: "11-key-value",
    title: "Where the key-value patterns differ",
    note: "Thin lines are assumed 95% intervals. An outage is the slowest successful call, or the time for which calls failed, while the database was dead or hung. Without automatic failover, it lasts until the database returns.",
    alternative: parts.map(({ heading, alternative }) => `${heading}. ${alternative}.`).join(" "),
    wide: stack("wide"),
    narrow: stack("narrow"),
  };
}

export const outageCharts = ({ scenarios: { outage } }: Results): Chart[] =>
  Object.entries(FAULT_TEXTS).flatMap(([fault, text]) => {
    const passes = outage.filter((one) => one.fault === fault);
    if (passes.length === 0) return [];
    return {
      id: `12-outage-${fault}`,
      title: `Calls over time while ${text}`,
      note: "Each call's response time, on a logarithmic scale, by its scheduled start. The fault is shaded. Dots are successful calls, and crosses are failed ones.",
      ...callsChart(passes),
    };
  });
