/** @module A run's conclusions in words, which are the same in the report, the terminal and the summary. */
import { limitText, percentText, rateText, timeText } from "../statistics/format.ts";
import { intervalsText } from "../statistics/interval.ts";
import type { PatternResult, Results } from "../statistics/results.ts";
import type { Conclusions, Measure, Standing } from "./conclusions.ts";

export interface Statement {
  readonly label: string;
  readonly text: string;
}

export const LIST = new Intl.ListFormat("en");

/** Returns nothing for an untrustworthy run, and no comparison for a single pattern. */
export function statements(conclusions: Conclusions): Statement[] {
  if (!conclusions.isTrustworthy) return [];
  const compared = [
    ["Fastest for one caller", "mean", "best"],
    ["Highest peak throughput", "capacity", "best"],
    ["Saturates first", "capacity", "worst"],
  ] as const;
  return [
    ...compared.flatMap(([label, measure, end]) => {
      const standing = conclusions.standing(measure);
      return standing.entries.length < 2 ? [] : { label, text: endText(measure, standing, end) };
    }),
    ...(conclusions.hasTiers ? [{ label: "Degradation", text: degradationText(conclusions) }] : []),
  ];
}

function endText(measure: Measure, standing: Standing, end: "best" | "worst"): string {
  const group = standing[end];
  const values = group.map(({ estimate }) => estimate.value);
  const format = measure === "capacity" ? rateText : timeText;
  const range = [...new Set([Math.min(...values), Math.max(...values)].map(format))].join(" to ");
  const basis = group.some(({ estimate }) => estimate.isAssumed)
    ? " This comparison uses assumed intervals."
    : "";
  if (standing.pairs.length === 0)
    return `no clear difference between the patterns (${range}).${basis}`;
  const names = LIST.format(group.map(({ pattern }) => pattern));
  return `${group.length > 1 ? "a tie between " : ""}${names} (${range}).${basis}`;
}

/** Covers longer series of requests. */
function degradationText({ degradations, hasReference }: Conclusions): string {
  const found = degradations
    .filter(({ cause }) => cause === "requests")
    .map(({ pattern, when, reason }) => `${pattern} ${when}: ${reason}.`);
  if (found.length > 0) return found.join(" ");
  return hasReference
    ? "no pattern clearly slowed down. Each is measured against a reference workload whose data cannot grow, and a slowdown counts from about 10%."
    : "no pattern clearly slowed down. The longest series runs once, so a slowdown counts only if the mean time more than doubles.";
}

/** Says how many pairs of patterns the run tells apart, and how precisely. */
export function resolutionText(conclusions: Conclusions, { ratios }: Results): string {
  const { entries, pairs } = conclusions.standing("mean");
  const allPairs = (entries.length * (entries.length - 1)) / 2;
  const count = `${pairs.length} of the ${allPairs} pairs of patterns differ in mean time`;
  if (ratios.length === 0)
    return `${count} by more than their ${intervalsText(entries.map(({ estimate }) => estimate))}.`;
  const halfWidths = ratios
    .map(({ ratio }) => Math.sqrt(ratio.high / ratio.low) - 1)
    .toSorted((a, b) => a - b);
  const [median, worst] = [halfWidths[Math.floor(halfWidths.length / 2)], halfWidths.at(-1)];
  return `Compared round by round, ${count} by at least 5%. The ${intervalsText(ratios.map(({ ratio }) => ratio))} of their ratios are ±${percentText(median ?? 0)} at the median and ±${percentText(worst ?? 0)} at worst.`;
}

/** Goes with the intervals of single patterns, which do not decide a paired comparison. */
export const overlapNote = ({ ratios }: Results): string =>
  ratios.length === 0
    ? ""
    : " The intervals of the means include the machine's drift, so they can overlap even if a pair differs round by round.";

export const sustainedText = ({ sustained }: PatternResult): string =>
  sustained === null ? "–" : rateText(sustained.perSecond);

export function sustainedNote({ patterns, limit }: Results): string {
  const seconds = patterns.find(({ sustained }) => sustained !== null)?.sustained?.seconds;
  const duration = seconds === undefined ? "" : ` for ${seconds} seconds`;
  return `Sustained: the arrival rate at which ${limitText(limit)} held${duration} in every repeat, timed from each request's scheduled start. It is found in coarse steps, so it is not ranked.`;
}

export const peakNote = ({ limit }: Results): string =>
  `Peak throughput: the highest rate of callers that each wait for their response, with ${limitText(limit)}. Requests that arrive independently can miss the limit well below it.`;
