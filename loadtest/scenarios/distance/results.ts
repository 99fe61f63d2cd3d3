/** @module What the distance scenario shows for each pattern. */
import type { PatternId } from "../../../shared/patterns.ts";
import { assumedEstimate, type Estimate, studentT95 } from "../../statistics/interval.ts";
import { sumBy } from "../../statistics/load-numbers.ts";
import { SINGLE_REPEAT_HALF_WIDTH } from "../../statistics/paired.ts";
import { usdPerMillion } from "../../statistics/price.ts";
import type { DistanceRecord, PatternRecord, RequestColumns } from "./record.ts";
import { hasEnoughRequests } from "./validity.ts";

/** Mean response times for one caller, in milliseconds. */
export interface Times {
  readonly readMs: Estimate | null;
  readonly writeMs: Estimate | null;
  /** Over the whole workload. */
  readonly meanMs: Estimate;
}

export interface DistanceResult {
  readonly pattern: PatternId;
  /** Whether it ran the ring's workload, as the five key-value patterns do, instead of its own. */
  readonly isCommonWorkload: boolean;
  /** The delay that was added to each round trip. */
  readonly delayMs: number;
  readonly near: Times;
  readonly far: Times;
  /** Mean sequential calls to stores and Durable Objects. */
  readonly roundTrips: { readonly read: number | null; readonly write: number | null };
  /** The list price of a million requests of this workload, or `null` if unknown. */
  readonly usdPerMillion: number | null;
  /** If so, the times may be too high. The patterns ran together, so this holds for all of them or for none. */
  readonly isMachineBusy: boolean;
}

type Operations = PatternRecord["operations"];
type Kind = Operations[number]["kind"];

/** Neighboring requests share pauses and cache entries, so an interval comes from this many consecutive batches. */
const BATCHES = 10;
/** How much one Worker process differs from the next, which a single run cannot show. */
const PROCESS_HALF_WIDTH = SINGLE_REPEAT_HALF_WIDTH / Math.SQRT2;

/** Leaves out the patterns that have too few requests. The record has a doubt for each of them. */
export function computeDistanceResults({
  delayMs,
  patterns,
  disturbances = [],
}: DistanceRecord): DistanceResult[] {
  const isMachineBusy = disturbances.length > 0;
  return patterns.filter(hasEnoughRequests).flatMap((record) => {
    const { pattern, isCommonWorkload, operations } = record;
    const near = computeTimes(record.near, operations, 0);
    const far = computeTimes(record.far, operations, delayMs);
    if (near === null || far === null) return [];
    const trips = (kind: Kind) =>
      weightedMean(record.far, "roundTrips", sharesOf(operations, kind))?.value ?? null;
    const roundTrips = { read: trips("read"), write: trips("write") };
    const usd = price(record, near.meanMs.value);
    return {
      pattern,
      isCommonWorkload,
      delayMs,
      near,
      far,
      roundTrips,
      usdPerMillion: usd,
      isMachineBusy,
    };
  });
}

function price({ pattern, operations, usage }: PatternRecord, responseMs: number): number | null {
  if (usage.stores === null) return null;
  const counted = { stores: usage.stores, warmupRequests: usage.requests, loads: [], cost: [] };
  return usdPerMillion({ id: pattern, operations }, [counted], responseMs);
}

/** Returns each operation's share of the workload, or 0 if it is not of `kind`. */
const sharesOf = (operations: Operations, kind?: Kind): number[] =>
  operations.map((one) => (kind === undefined || one.kind === kind ? one.share : 0));

function computeTimes(
  requests: RequestColumns,
  operations: Operations,
  delayMs: number,
): Times | null {
  const estimate = (kind?: Kind): Estimate | null => {
    const shares = sharesOf(operations, kind);
    const us = weightedMean(requests, "durationUs", shares);
    if (us === null) return null;
    const delayUs = (weightedMean(requests, "roundTrips", shares)?.value ?? 0) * delayMs * 1_000;
    // The delay is the same in every process. Only the rest of the time varies.
    const processUs = Math.max(0, us.value - delayUs) * PROCESS_HALF_WIDTH;
    const halfWidth = Math.hypot(us.halfWidth, processUs) / us.value;
    return assumedEstimate(Math.log(us.value / 1_000), halfWidth);
  };
  const meanMs = estimate();
  return meanMs && { readMs: estimate("read"), writeMs: estimate("write"), meanMs };
}

/**
 * Weights each operation's mean by its planned share, so that the mix that happened to be drawn does not affect the
 * result. Returns `null` if no request has a share.
 */
function weightedMean(
  requests: RequestColumns,
  column: "durationUs" | "roundTrips",
  shares: readonly number[],
): { value: number; halfWidth: number } | null {
  const count = requests.operation.length;
  const samples = requests[column].map((value, at) => ({
    value,
    operation: requests.operation[at],
    batch: Math.floor((at * BATCHES) / count),
  }));
  const strata = shares.flatMap((share, operation) => {
    const own = samples.filter((one) => one.operation === operation);
    if (share === 0 || own.length === 0) return [];
    return { share, own, mean: sumBy(own, ({ value }) => value) / own.length };
  });
  if (strata.length === 0) return null;
  const allShares = sumBy(strata, ({ share }) => share);
  const weigh = (measure: (stratum: (typeof strata)[number]) => number) =>
    sumBy(strata, (stratum) => stratum.share * measure(stratum)) / allShares;
  const batchErrors = Array.from({ length: BATCHES }, (_, batch) =>
    weigh(
      ({ own, mean }) =>
        sumBy(own, (one) => (one.batch === batch ? one.value - mean : 0)) / own.length,
    ),
  );
  const variance = (sumBy(batchErrors, (error) => error ** 2) * BATCHES) / (BATCHES - 1);
  return {
    value: weigh(({ mean }) => mean),
    halfWidth: studentT95(BATCHES - 1) * Math.sqrt(variance),
  };
}
