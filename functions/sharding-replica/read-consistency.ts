/**
 * @module
 * Decides whether a database's reply is fresh enough for a session. No other module makes that decision.
 */
import type { Mark } from "../../shared/protocols/sharding-replica/slot-marks.ts";

export interface SlotView {
  /** The slot's mark on this database. */
  readonly mark: Mark | null;
  /** The database has every change of the slot's stripe up to this sequence number. */
  readonly last: number;
}

export interface Expectation {
  readonly role: "primary" | "replica";
  readonly mapEpoch: number;
  /** The epoch of the mark with which the shard became the owner of the slot, according to the map. */
  readonly since: number;
  /**
   * The sequence number up to which the session has seen the stripe. Infinite when only the primary may serve the read.
   */
  readonly needs: number;
  /** How many times this read has refetched the map. */
  readonly refetches: number;
  /** The caller requested the latest value (`read=primary`). */
  readonly isStrict: boolean;
}

/** Maximum number of map refetches when the primary lacks data that the session has seen. */
const REFETCHES_MAX = 6;

/**
 * How a reply compares with what the session requires.
 *
 * - `current`: return the reply.
 * - `behind`: the replica lacks changes, so query the primary.
 * - `moved`: the map may be stale, so refetch it and retry.
 * - `lost`: the newest map names this primary as the owner, but its mark for the slot is missing or predates the
 *   database's replacement.
 * - `reset`: return the reply, and report that data which the session had seen is lost.
 */
export type ReadFreshness = "current" | "behind" | "moved" | "lost" | "reset";

export function evaluateFreshness({ mark, last }: SlotView, expected: Expectation): ReadFreshness {
  const { role, mapEpoch, since, needs, refetches, isStrict } = expected;
  if (mark === null || mark.epoch < since) {
    if (role === "replica") return "behind";
    return (mark === null || mark.state === "own") && refetches > 0 ? "lost" : "moved";
  }
  const isServed = mark.state === "own" && mark.epoch <= mapEpoch;
  // During a cutover no shard accepts writes to the slot, so the previous owner has the current data.
  const isLastOwner = mark.state === "fenced" && refetches > 0 && !isStrict;
  if (!isServed && !isLastOwner) return "moved";
  if (last >= needs || (role === "primary" && !Number.isFinite(needs))) return "current";
  if (role === "replica") return "behind";
  return refetches < REFETCHES_MAX ? "moved" : "reset";
}
