/** @module What frames the advice, in one line each: whether to trust the run, what its numbers mean, and what changed. */
import { commandText } from "../../local/command/origin.ts";
import type { Compared, ComparedMetric, Comparison } from "../numbers/compare.ts";
import { limitText, percentText, rateText, timeText, whole } from "../numbers/format.ts";
import type { Results, Trust } from "../numbers/results.ts";
import { bottleneckText } from "../report/sections/numbers.ts";
import type { Avoid } from "./avoid.ts";

/** `Trustworthy · 3 repeats · 3 % of the CPU used by others · 0 wrong answers of 120,000` */
export function trustText(trust: Trust): string {
  const { isTrustworthy, repeats, othersPart, answers, wrongAnswers, violations } = trust;
  return [
    isTrustworthy ? "Trustworthy" : "NOT TRUSTWORTHY",
    `${repeats} ${repeats === 1 ? "repeat" : "repeats"}`,
    ...(othersPart === null ? [] : [`${percentText(othersPart)} of the CPU used by others`]),
    `${whole(wrongAnswers)} wrong answers of ${whole(answers)}`,
    ...(violations === 0 ? [] : [`${whole(violations)} failed checks`]),
  ].join(" · ");
}

/** What the numbers beside the advice are, and what most often limited the capacity. */
export function figuresNote({ limit, patterns, isDeployment }: Results): string {
  const causes = patterns.flatMap(({ capacity }) =>
    capacity === null || capacity.bottleneck.kind === "none"
      ? []
      : [bottleneckText(capacity.bottleneck)],
  );
  const count = (cause: string) => causes.filter((one) => one === cause).length;
  const [most] = causes.toSorted((a, b) => count(b) - count(a));
  const cause = most === undefined ? "" : `; bottleneck: mostly ${most}`;
  return [
    `Times are averages, ${isDeployment ? "with the network" : "without a network: a deployment adds its round trips"}.`,
    `Capacity: highest rate with ${limitText(limit)} in this test${cause}.`,
    "Prices: a million of the cheapest and of the most expensive operation, at list prices. Most of it is Redis commands, which a fixed plan does not charge for.",
    `Your month, also with other products: ${commandText("costs")}`,
  ].join(" ");
}

/** `leaderboard above 640/s in this test: errors 40 %, P99 2.1 s` */
export const avoidText = ({ pattern, when, reason }: Avoid): string =>
  `${pattern}${when === "" ? "" : ` ${when}`}: ${reason}`;

/** `since 20261122-101500-1f2e: 1 worse, 2 better, 27 not distinguishable` */
export const changedText = ({ baselineId, ...counts }: Comparison): string =>
  `since ${baselineId}: ${counts.worse} worse, ${counts.better} better, ${counts.notDistinguishable} not distinguishable`;

/** What was done about a machine that was faster or slower; `null` if it was equally fast, or nobody knows. */
export function machineText({ slowness }: Comparison): string | null {
  if (slowness === null || Math.abs(slowness - 1) < EQUALLY_FAST) return null;
  const change = slowness > 1 ? "more" : "less";
  return `A request took ${percentText(Math.abs(slowness - 1))} ${change} CPU time from k6 than in the other run, although its work is the same: the machine was ${slowness > 1 ? "slower" : "faster"}. The numbers are converted to the same speed.`;
}

const EQUALLY_FAST = 0.02;

export const METRICS: Readonly<Record<ComparedMetric, string>> = {
  response: "response time",
  capacity: "capacity",
  tail: "P99 at 70 % of the capacity",
};

/** `leaderboard: response time 3.1 ms, was 2.6 ms (worse)` */
export function changeText({ pattern, metric, now, before, difference }: Compared): string {
  const text = metric === "capacity" ? rateText : timeText;
  return `${pattern}: ${METRICS[metric]} ${text(now)}, was ${text(before)} (${difference})`;
}
