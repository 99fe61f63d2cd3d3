/** @module A pattern's worst figures over all the faults of the outage scenario. */
import type { PatternId } from "../../shared/patterns.ts";
import type { OutageResult } from "../scenarios/outage/results.ts";
import { roughTimeText } from "./format.ts";
import type { PatternResult, Results } from "./results.ts";

export interface OutageSummary {
  readonly failedShare: number;
  readonly hasFailedCalls: boolean;
  /** Whether service stopped altogether during a fault. */
  readonly hasStopped: boolean;
  readonly longestMs: number;
  /** Whether calls failed until the database returned. If so, `longestMs` only reflects the length of the fault. */
  readonly lastsUntilRepair: boolean;
  /** Whether the only fault was a Durable Object's reset, which is over at once and says nothing about outages. */
  readonly isOnlyReset: boolean;
  /** Whether service was normal again after every fault. If not, `longestMs` is only a lower bound. */
  readonly hasRecovered: boolean;
  readonly lostWrites: number;
  /** Whether acknowledged writes were read back after every fault. A lock has none. */
  readonly isChecked: boolean;
  /** Whether some could not be read back, so that more may have been lost. */
  readonly hasUnreadableWrites: boolean;
  readonly isMachineBusy: boolean;
}

/** The passes in which the pattern had its default options, and the database with its data failed. */
export const defaultPasses = ({ scenarios }: Results, id: PatternId): OutageResult[] =>
  scenarios.outage.filter(({ pattern, variant }) => pattern === id && variant === undefined);

/** Returns `null` if the scenario did not measure the pattern. */
export const summarizeOutages = (results: Results, id: PatternId): OutageSummary | null =>
  summarizePasses(defaultPasses(results, id));

export function summarizePasses(passes: readonly OutageResult[]): OutageSummary | null {
  if (passes.length === 0) return null;
  const worst = (figure: (pass: OutageResult) => number) => Math.max(...passes.map(figure));
  return {
    failedShare: worst(({ failedShare }) => failedShare),
    hasFailedCalls: passes.some(({ calls }) => calls.some(({ isOk }) => !isOk)),
    hasStopped: passes.some(({ hasStopped }) => hasStopped),
    longestMs: worst(outageMs),
    lastsUntilRepair: passes.some(lastsUntilRepair),
    isOnlyReset: passes.every(({ fault }) => fault === "reset"),
    hasRecovered: passes.every(({ normalAfterMs }) => normalAfterMs !== null),
    lostWrites: worst(({ lostWrites }) => lostWrites ?? 0),
    isChecked: passes.every((pass) => pass.lostWrites !== null && pass.checkedWrites > 0),
    hasUnreadableWrites: passes.some(({ lostWrites }) => lostWrites === null),
    isMachineBusy: passes.some(({ isMachineBusy }) => isMachineBusy),
  };
}

/** Less than 1, because the last calls of a fault may happen not to need the failed database. */
const WHOLE_FAULT_SHARE = 0.9;

const lastsUntilRepair = (pass: OutageResult): boolean =>
  (pass.fault === "kill" || pass.fault === "hang") &&
  pass.failedShare > 0 &&
  outageMs(pass) >= WHOLE_FAULT_SHARE * (pass.faultEndMs - pass.faultStartMs);

/** The slowest successful call, or the time from the first failed call to the end of the last, if that is longer. */
function outageMs({ calls, slowestSuccessMs }: OutageResult): number {
  const failed = calls.filter(({ isOk }) => !isOk);
  // Without failed calls, this is -Infinity.
  const failingMs =
    Math.max(...failed.map(({ atMs, ms }) => atMs + ms)) -
    Math.min(...failed.map(({ atMs }) => atMs));
  return Math.max(slowestSuccessMs ?? 0, failingMs);
}

/** Returns `null` unless this run measured it on a quiet machine. */
export function longestOutageMs({ pattern }: PatternResult, results: Results): number | null {
  const summary = summarizeOutages(results, pattern.id);
  return summary === null || summary.isMachineBusy ? null : summary.longestMs;
}

/** Such as `1.3 s`, or `over 30 s` if the outage had not ended when the measurement did. */
export function outageLengthText(outage: OutageSummary): string {
  if (outage.isOnlyReset) return "not measured";
  if (outage.isMachineBusy) return "busy machine";
  if (!outage.hasRecovered) return `over ${roughTimeText(outage.longestMs)}`;
  return outage.lastsUntilRepair ? "until it returns" : roughTimeText(outage.longestMs);
}
