/**
 * @module
 * The one-line notes around the recommendations: whether to trust the run, what its numbers mean, and what changed.
 */
import { commandText } from "../../local/command-support/install-location.ts";
import { withArguments } from "../../local/command-support/suggest-command.ts";
import { formatCount } from "../../shared/kernel/format-count.ts";
import type { Run } from "../run-file/schema.ts";
import type { ComparedMetric, Comparison, MetricComparison } from "../statistics/compare.ts";
import {
  formatInteger,
  generatorText,
  percent,
  percentText,
  rateText,
  timeText,
} from "../statistics/format.ts";
import { hasThroughput } from "../statistics/results.ts";
import type { Trust } from "../statistics/run-validity.ts";
import { peakNote, sustainedNote } from "./conclusion-texts.ts";
import { distanceNote } from "./distance.ts";
import type { Guide } from "./guide.ts";
import type { PatternToAvoid } from "./patterns-to-avoid.ts";

/** `Trustworthy · 3 repeats · 3% of the CPU used by other programs · 0 wrong responses out of 120,000 · resumed once` */
export function trustText(trust: Trust): string {
  const { isTrustworthy, repeats, otherProgramsShare, answers, wrongAnswers, violations } = trust;
  const { failedPatterns, resumed, discarded, unanswered } = trust;
  const loadFacts = [
    formatCount(repeats, "repeat"),
    otherProgramsShare === null
      ? "CPU use of other programs unknown"
      : `${percentText(otherProgramsShare)} of the CPU used by other programs`,
    `${formatInteger(wrongAnswers - unanswered)} wrong responses out of ${formatInteger(answers)}`,
    ...(unanswered === 0
      ? []
      : [
          `error rate ${percent(unanswered / answers, 3)} (${formatInteger(unanswered)} lost or rejected)`,
        ]),
  ];
  return [
    isTrustworthy ? "Trustworthy" : trust.isDisturbed ? "DISTURBED" : "NOT TRUSTWORTHY",
    ...(failedPatterns === 0 ? [] : [`${formatCount(failedPatterns, "pattern")} FAILED`]),
    // These figures describe the usual loads, which a run of only scenarios lacks.
    ...(repeats === 0 && answers === 0 ? [] : loadFacts),
    ...(violations === 0 ? [] : [`${formatInteger(violations)} failed checks`]),
    ...(resumed === 0 ? [] : [`resumed ${resumed === 1 ? "once" : `${resumed} times`}`]),
    ...(discarded.length === 0 ? [] : [`${formatCount(discarded.length, "attempt")} discarded`]),
  ].join(" · ");
}

/** Says why the run is not trustworthy. A busy machine disturbs many sessions alike, so one stands for all. */
export function doubtTexts({ isDisturbed, doubts }: Trust): readonly string[] {
  if (!isDisturbed) return doubts;
  return [
    "The machine was busy, so absolute times are disturbed, and there is no winner for tail latency or throughput. Relative times, the ranking, counts and prices still hold.",
    `${doubts[0]}${doubts.length > 1 ? `, and ${doubts.length - 1} more in run.json` : ""}`,
  ];
}

/** Names what a quick run left out, and the command that adds it. */
export function quickRunNotes({ settings }: Run): string[] {
  if (!settings?.isQuick) return [];
  const target = settings.target === null ? [] : [`--target ${settings.target}`];
  const lab = (...options: string[]) => {
    const all = [...options, ...target].join(" ");
    return all === "" ? commandText("lab") : withArguments(commandText("lab"), all);
  };
  return [
    `To add peak throughput and sustained rates: ${lab()}`,
    ...(settings.tiers.includes("heavy")
      ? []
      : [`To measure all three tiers: ${lab("--quick --tier all")}`]),
  ];
}

/** Explains the figures next to the advice, and names the bottleneck if most patterns share one. */
export function figuresNote({ results, conclusions }: Guide): string {
  const { bottleneck, hasSustained } = conclusions;
  const { isDeployment } = results;
  const { networkMs } = results.run;
  return [
    `Times are means, ${isDeployment ? "including the network" : "measured on loopback"}. The requests were sent by ${generatorText(results.run)}.`,
    distanceNote(results),
    ...(hasThroughput(results.patterns)
      ? [hasSustained ? sustainedNote(results) : peakNote(results)]
      : []),
    ...(networkMs === undefined ? [] : [`The network takes ${timeText(networkMs)} of that limit.`]),
    ...(bottleneck === null ? [] : [`Peak throughput's bottleneck: mostly ${bottleneck}.`]),
    "Prices: list price per million operations, from the cheapest to the most expensive. Redis commands account for most of it, and fixed plans do not charge for them.",
    `Estimate your monthly bill, and compare alternatives: ${commandText("costs")}`,
  ].join(" ");
}

export function nothingToAvoidText({ conclusions, results }: Guide): string {
  // Calls do fail in an outage, but that is no failure of the pattern.
  const verb = results.scenarios.outage.length > 0 ? "broke a guarantee" : "failed";
  const canDegrade =
    conclusions.isTrustworthy && (conclusions.hasTiers || hasThroughput(results.patterns));
  return `no pattern ${verb}${canDegrade ? " or clearly degraded" : ""} in this run`;
}

/** `leaderboard above 640/s in this test: errors 40%, P99 2.1 s` */
export const avoidText = ({ pattern, when, reason }: PatternToAvoid): string =>
  `${pattern}${when === "" ? "" : ` ${when}`}: ${reason}`;

/** `since 20261122-101500-1f2e: 1 worse, 2 better, 27 not distinguishable` */
export const formatChangeCounts = ({ baselineId, rows, ...counts }: Comparison): string =>
  rows.length === 0
    ? `since ${baselineId}: inconclusive, because nothing could be compared`
    : `since ${baselineId}: ${counts.worse} worse, ${counts.better} better, ${counts.notDistinguishable} not distinguishable`;

export const METRIC_LABELS: Readonly<Record<ComparedMetric, string>> = {
  response: "response time",
  capacity: "peak throughput",
  tail: "P99 at 70% of peak throughput",
};

/** `leaderboard: response time 3.1 ms, was 2.6 ms (worse)` */
export function formatMetricChange({
  pattern,
  metric,
  now,
  before,
  difference,
}: MetricComparison): string {
  const text = metric === "capacity" ? rateText : timeText;
  return `${pattern}: ${METRIC_LABELS[metric]} ${text(now)}, was ${text(before)} (${difference})`;
}
