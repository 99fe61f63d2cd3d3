/** @module A run's conclusions in words, which are the same on every page and in every summary. */
import type { HotKeyResult } from "../scenarios/hot-key/results.ts";
import { compact, limitText, percentText, rateText, timeText } from "../statistics/format.ts";
import type { PatternResult, Results } from "../statistics/results.ts";
import type { Conclusions, Entry, Measure, Standing } from "./conclusions.ts";
import { KEY_VALUE_PATTERNS, REPLICATED_PATTERNS } from "./use-cases.ts";

export interface Statement {
  readonly label: string;
  readonly text: string;
}

export const LIST = new Intl.ListFormat("en");

export const formatMeasure = (measure: Measure, value: number): string =>
  measure === "capacity"
    ? rateText(value)
    : measure === "hotKey"
      ? `${compact(value)}/s`
      : timeText(value);

/** `1.1 ms to 1.6 ms`, or one value if the ends look the same. */
export function rangeText(values: readonly number[], format: (value: number) => string): string {
  return [...new Set([Math.min(...values), Math.max(...values)].map(format))].join(" to ");
}

export const entriesRange = (measure: Measure, entries: readonly Entry[]): string =>
  rangeText(
    entries.map(({ estimate }) => estimate.value),
    (value) => formatMeasure(measure, value),
  );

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
    ...(conclusions.hasTiers ? [{ label: "Degrades", text: degradationText(conclusions) }] : []),
  ];
}

/**
 * Says in one sentence for each scenario which key-value pattern to choose. Returns nothing for an untrustworthy run, or
 * for a scenario with fewer than two candidates.
 */
export function choices(
  { isTrustworthy, standing, survivors }: Conclusions,
  { scenarios: { outage, hotKey, distance } }: Results,
): (Statement & { readonly measure: Measure })[] {
  if (!isTrustworthy) return [];
  const choose = (label: string, measure: Measure, figure: (range: string) => string) => {
    const isOutage = measure === "outage";
    const { entries } = standing(measure, isOutage ? REPLICATED_PATTERNS : KEY_VALUE_PATTERNS);
    if (entries.length < 2) return [];
    const eligible = entries
      .map(({ pattern }) => pattern)
      .filter((id) => !isOutage || survivors.includes(id));
    const { best } = standing(measure, eligible);
    if (best.length === 0)
      return [
        { label, measure, text: "no pattern got through every fault without errors or losses." },
      ];
    const names = LIST.format(best.map(({ pattern }) => pattern));
    const rest = entries.filter(({ pattern }) => best.every((one) => one.pattern !== pattern));
    const others = rest.length === 1 ? rest[0]?.pattern : "the others";
    const comparison =
      eligible.length < entries.length
        ? `, while ${others} had errors or may have lost writes`
        : `, against ${entriesRange(measure, rest)} for ${others}`;
    const text = `${best.length > 1 ? "a tie between " : ""}${names}, with ${figure(entriesRange(measure, best))}${rest.length === 0 ? "" : comparison}.`;
    return [{ label, measure, text }];
  };
  return [
    outage.length === 0
      ? []
      : choose(
          "For a balance that must stay available",
          "outage",
          (range) =>
            `no errors or lost writes when a database failed, and a slowest call of ${range}`,
        ),
    choose(
      "For a busy counter",
      "hotKey",
      (range) => `an update rate of ${range} from ${hotKey[0]?.callers} callers`,
    ).map((choice) => ({ ...choice, text: counterAdvice(choice.text, hotKey) })),
    choose(
      "For a Worker far from its stores",
      "far",
      (range) => `a mean of ${range} when they are ${distance[0]?.delayMs} ms away`,
    ),
  ].flat();
}

/** Puts `increment` before the ranking of `update`, and adds the rate of `update` where it cannot share writes. */
function counterAdvice(ranking: string, hotKey: readonly HotKeyResult[]): string {
  const variants = hotKey.flatMap((result) => result.variants ?? []);
  const rates = (method: HotKeyResult["method"]) => {
    const values = variants
      .filter((one) => one.method === method)
      .map(({ perSecond }) => perSecond.value);
    return values.length === 0
      ? null
      : rangeText(values, (value) => formatMeasure("hotKey", value));
  };
  const [increment, spread] = [rates("increment"), rates(undefined)];
  return [
    `use \`kv.store().increment\`, which is one atomic call${increment ? ` and reached ${increment}` : ""}.`,
    `Other changes need \`update\`${spread ? `, which reached ${spread} with one caller per isolate` : ""}.`,
    `Fastest in ${hotKey[0]?.isolates} isolates: ${ranking}`,
  ].join(" ");
}

function endText(measure: Measure, standing: Standing, end: "best" | "worst"): string {
  const group = standing[end];
  const range = entriesRange(measure, group);
  if (standing.pairs.length === 0) return `no clear difference between the patterns (${range}).`;
  const names = LIST.format(group.map(({ pattern }) => pattern));
  return `${group.length > 1 ? "a tie between " : ""}${names} (${range}).`;
}

/** Covers longer series of requests. */
function degradationText({ degradations, hasReference }: Conclusions): string {
  const found = degradations
    .filter(({ cause }) => cause === "requests")
    .map(({ pattern, when, reason }) => `${pattern} ${when}: ${reason}.`);
  if (found.length > 0) return found.join(" ");
  return hasReference
    ? "no pattern clearly does. Each is measured against a reference workload whose data cannot grow, and a slowdown counts from about 10 %."
    : "no pattern clearly does. The longest series runs once, so a slowdown counts only if the mean time more than doubles.";
}

/** Says how many pairs of patterns the run tells apart, and how precisely. */
export function resolutionText(conclusions: Conclusions, { ratios }: Results): string {
  const { entries, pairs } = conclusions.standing("mean");
  const allPairs = (entries.length * (entries.length - 1)) / 2;
  const count = `${pairs.length} of the ${allPairs} pairs of patterns differ in mean time`;
  if (ratios.length === 0) return `${count} by more than their 95 % confidence intervals.`;
  const halfWidths = ratios
    .map(({ ratio }) => Math.sqrt(ratio.high / ratio.low) - 1)
    .toSorted((a, b) => a - b);
  const [median, worst] = [halfWidths[Math.floor(halfWidths.length / 2)], halfWidths.at(-1)];
  return `Compared round by round, ${count} by at least 5 %. The 95 % confidence intervals of their ratios are ±${percentText(median ?? 0)} at the median and ±${percentText(worst ?? 0)} at worst.`;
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
