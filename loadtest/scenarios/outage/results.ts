/** @module What the outage scenario shows for each pattern and fault. */
import type { PatternId } from "../../../shared/patterns.ts";
import { median } from "../../statistics/quantile.ts";
import type { OutageFault, OutageRecord, OutageSeries, OutageVariant } from "./record.ts";

/** One pattern during one fault. */
export interface OutageResult {
  readonly pattern: PatternId;
  /** Absent if the pattern has its default options, and the database that fails holds its data. */
  readonly variant?: OutageVariant;
  readonly fault: OutageFault;
  /** The database that failed, such as `one of three Redis nodes`. */
  readonly database: string;
  readonly perSecond: number;
  /** On the clock of `calls`. */
  readonly faultStartMs: number;
  readonly faultEndMs: number;
  /** The calls before, during and after the fault, timed from their scheduled start. */
  readonly calls: readonly { readonly atMs: number; readonly ms: number; readonly isOk: boolean }[];
  /** The fraction of the calls that were scheduled during the fault and failed. */
  readonly failedShare: number;
  /** The fraction of those calls that failed or were slow. It includes calls that were retried until the fault ended. */
  readonly disturbedShare: number;
  /** Whether calls succeeded only by being retried until the database was back. */
  readonly hasStopped: boolean;
  readonly slowestSuccessMs: number | null;
  /**
   * The time from the start of the fault until calls succeeded at their usual speed again: 0 if they never stopped doing
   * so, and `null` if they still did not when the pass ended.
   */
  readonly normalAfterMs: number | null;
  /** The acknowledged writes that were checked afterwards, and how many were gone. `null` if they could not be read. */
  readonly checkedWrites: number;
  readonly lostWrites: number | null;
  /** Reads that missed an acknowledged write, and leases that overlapped or whose fencing token did not rise. */
  readonly wrongResults: number;
  /** If so, the times and the shares of failed and slow calls may be too high. Lost writes and wrong results still hold. */
  readonly isMachineBusy: boolean;
  /** A sentence that the figures need, such as what an operator has to do. */
  readonly note: string | null;
}

type Call = OutageResult["calls"][number];

/** A call is slow if it takes this much longer than the median call before the fault. */
export const SLOW_MS = 250;
/** Service counts as normal again only if it was for this long when the pass ended. */
const NORMAL_FOR_MS = 3_000;
/** A database serves calls a moment before the stack reports that it is back. */
const RESTART_MS = 500;
/** Twice the limit of a load, because the sampler misses part of the CPU time of a database that restarts. */
const OTHER_PROGRAMS_SHARE_MAX = 0.2;

/** A call that starts this late would count as slow without any fault. */
export const isBehindSchedule = ({ lateMs }: OutageSeries): boolean => lateMs > SLOW_MS;

export const wasMachineBusy = (series: OutageSeries): boolean =>
  isBehindSchedule(series) || (series.otherProgramsShare ?? 0) > OTHER_PROGRAMS_SHARE_MAX;

/** Such as `rate-limiting (fail-open)`. */
export const subjectName = ({
  pattern,
  variant,
}: Pick<OutageSeries, "pattern" | "variant">): string =>
  variant === undefined ? pattern : `${pattern} (${variant})`;

export const computeOutageResults = (record: OutageRecord): OutageResult[] =>
  record.series.map(toResult);

export function toResult(series: OutageSeries): OutageResult {
  const { pattern, variant, fault, database, perSecond, faultStartMs, faultEndMs, checkedWrites } =
    series;
  const calls = listCalls(series);
  const before = callsBeforeFault(series);
  const usualMs = before.length === 0 ? 0 : median(before.map(({ ms }) => ms));
  const isDisturbed = ({ ms, isOk }: Call) => !isOk || ms > usualMs + SLOW_MS;
  const during = calls.filter(({ atMs }) => atMs >= faultStartMs && atMs < faultEndMs);
  const share = (matches: (call: Call) => boolean) =>
    during.filter(matches).length / Math.max(1, during.length);
  const sinceFault = calls.filter(({ atMs, ms }) => atMs + ms >= faultStartMs);
  const successesMs = sinceFault.filter(({ isOk }) => isOk).map(({ ms }) => ms);
  const last = sinceFault.findLast(isDisturbed);
  // The first call of the undisturbed rest is the one after `last`.
  const normalAtMs = last === undefined ? faultStartMs : last.atMs + 1_000 / perSecond;
  const isNormal =
    last === undefined || (calls.length * 1_000) / perSecond - normalAtMs >= NORMAL_FOR_MS;
  const figures = {
    failedShare: share(({ isOk }) => !isOk),
    disturbedShare: share(isDisturbed),
    slowestSuccessMs: successesMs.length === 0 ? null : Math.max(...successesMs),
    normalAfterMs: isNormal ? Math.max(0, Math.round(normalAtMs - faultStartMs)) : null,
    lostWrites: series.unreadableWrites > 0 ? null : series.lostWrites,
    wrongResults: series.wrongResults,
    isMachineBusy: wasMachineBusy(series),
  };
  const isUnserved = ({ atMs, ms, isOk }: Call) => !isOk || atMs + ms > faultEndMs - RESTART_MS;
  const hasStopped = share(isUnserved) > STOPPED_SHARE;
  const note = explain(series, hasStopped);
  const setting = { pattern, fault, database, perSecond, faultStartMs, faultEndMs };
  return {
    ...setting,
    ...(variant && { variant }),
    calls,
    checkedWrites,
    ...figures,
    hasStopped,
    note,
  };
}

function listCalls({ ms, failed, perSecond }: OutageSeries): Call[] {
  const failedCalls = new Set(Object.values(failed).flat());
  return ms.map((ms, index) => ({
    atMs: (index * 1_000) / perSecond,
    ms,
    isOk: !failedCalls.has(index),
  }));
}

/** Returns the calls that had ended when the fault began. */
export const callsBeforeFault = (series: OutageSeries): Call[] =>
  listCalls(series).filter(({ atMs, ms }) => atMs + ms < series.faultStartMs);

/** A pattern has stopped if more than this share of calls failed or outlasted the fault. A few calls get through as the fault begins and ends. */
const STOPPED_SHARE = 0.9;

function explain(
  {
    pattern,
    variant,
    fault,
    failed,
    failedOpen = 0,
    checkedWrites,
    unreadableWrites,
  }: OutageSeries,
  hasStopped: boolean,
): string | null {
  if ("data_lost" in failed) {
    return `The shard's keys, ${unreadableWrites} of ${checkedWrites}, stay unavailable until an operator promotes its replica, restores a backup or accepts the loss.`;
  }
  if (unreadableWrites > 0)
    return `${unreadableWrites} of ${checkedWrites} writes could not be read back.`;
  if (fault === "reset")
    return "The object restarts after each reset. If it were unreachable, all calls to its store would fail.";
  if (hasStopped)
    return "Service stops: a call succeeds only if the database returns while it is being retried.";
  if (failedOpen > 0) return "Checks are allowed without being counted, so no limit applies.";
  if (variant === "replica reads")
    return "Reads may be stale. The replica keeps its data only because the primary is set up to reject replicas when it restarts empty.";
  if ("invalidation_pending" in failed)
    return "Reads go to Postgres. Writes are stored, but throw invalidation_pending.";
  if (pattern === "cache-aside" && variant === undefined)
    return "Cached items are still served, but writes and cache misses need Postgres.";
  return null;
}
