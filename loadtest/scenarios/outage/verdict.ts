/** @module Decides whether a pattern broke its guarantees in an outage, and whether the figures can be trusted. */
import type { PatternId } from "../../../shared/patterns.ts";
import { formatInteger } from "../../statistics/format.ts";
import type { OutageFault, OutageRecord, OutageSeries } from "./record.ts";
import { callsBeforeFault, isBehindSchedule, subjectName, wasMachineBusy } from "./results.ts";

export const FAULT_TEXT: Readonly<Record<OutageFault, string>> = {
  kill: "was killed",
  hang: "hung",
  wipe: "came back empty",
  reset: "was reset",
};

const MISSING_EVIDENCE: Readonly<Record<OutageFault, string>> = {
  kill: "was not killed and restarted",
  hang: "left no request hanging",
  wipe: "did not come back empty",
  reset: "did not restart",
};

/** The patterns whose guarantees hold even if one database loses its data. */
const REPLICATED: readonly PatternId[] = [
  "coordinator-ring",
  "quorum-consistency",
  "distributed-lock",
];

function isGuaranteed({ pattern, variant, fault }: OutageSeries): boolean {
  if (variant === "replica reads") return false;
  const hasDataElsewhere =
    REPLICATED.includes(pattern) || variant === "Redis cache" || variant === "Durable Objects";
  // Postgres survives a kill, whereas a lone Redis may lose its last second.
  const mayDestroyData = fault === "wipe" || (fault === "kill" && pattern !== "cache-aside");
  return hasDataElsewhere || !mayDestroyData;
}

export function judgeOutage(series: readonly OutageSeries[]): Omit<OutageRecord, "series"> {
  const list = (find: (one: OutageSeries) => string[]) =>
    series.flatMap((one) => find(one).map((text) => `${subjectName(one)}, ${one.fault}: ${text}`));
  return {
    failures: series.flatMap((one) =>
      findFailures(one).map((reason) => ({ pattern: one.pattern, reason })),
    ),
    doubts: list((one) => [...findMissingEvidence(one), ...findOverload(one)]),
    disturbances: list((one) => (wasMachineBusy(one) ? findOverload(one) : [])),
  };
}

function findFailures(series: OutageSeries): string[] {
  if (!isGuaranteed(series)) return [];
  const { pattern, database, fault, lostWrites, checkedWrites, wrongResults } = series;
  const when = `when ${database} ${FAULT_TEXT[fault]}`;
  const violation =
    pattern === "distributed-lock"
      ? "leases overlapped or had a fencing token that did not rise"
      : "reads missed an acknowledged write";
  return [
    lostWrites > 0 && `${lostWrites} of ${checkedWrites} acknowledged writes were lost ${when}`,
    wrongResults > 0 && `${wrongResults} ${violation} ${when}`,
  ].filter((reason) => reason !== false);
}

/** Finds the doubts that a busy machine can explain. */
function findOverload(series: OutageSeries): string[] {
  const before = callsBeforeFault(series);
  const isHealthy = before.length > 0 && before.every(({ isOk }) => isOk);
  return [
    isBehindSchedule(series) &&
      `the generator fell ${formatInteger(series.lateMs)} ms behind its schedule`,
    !isHealthy && "calls did not succeed even before the fault",
  ].filter((doubt) => doubt !== false);
}

/** A shard whose primary comes back empty stays down until an operator recovers it. */
export const needsOperator = ({ pattern, fault }: OutageSeries): boolean =>
  pattern === "sharding-replica" && fault === "wipe";

function findMissingEvidence(series: OutageSeries): string[] {
  const { database, fault, hasOccurred, unreadableWrites } = series;
  return [
    !hasOccurred && `${database} ${MISSING_EVIDENCE[fault]}`,
    unreadableWrites > 0 &&
      !needsOperator(series) &&
      `${unreadableWrites} acknowledged writes could not be read back`,
  ].filter((doubt) => doubt !== false);
}
