/**
 * @module
 * Decides whether the reply of a database may be shown to a session. No other module decides that.
 */
import type { Mark } from "../../shared/protocols/sharding-replica/slot-marks.ts";

export interface Sight {
  /** The slot's mark on this database. */
  readonly mark: Mark | null;
  /** The database has every change of the slot's stripe up to this sequence. */
  readonly last: number;
}

export interface Expectation {
  readonly role: "primary" | "replica";
  readonly mapEpoch: number;
  /** The epoch of the mark with which the shard became the owner of the slot, according to the map. */
  readonly since: number;
  /** The sequence up to which the session has seen the stripe. Infinite when only the primary may answer. */
  readonly needs: number;
  /** How often the directory was asked for a new map because of this read. */
  readonly looks: number;
  /** The caller asked for the latest value (`read=primary`). */
  readonly isStrict: boolean;
}

/** How often the directory is asked for a new map when the primary has less than the session has seen. */
const LOOKS_MAX = 6;

/**
 * - `current`: show the reply.
 * - `behind`: the replica lacks changes; ask the primary.
 * - `moved`: the map may be old; get a new one and ask again.
 * - `lost`: the newest map names this primary as the owner, but it has no mark for the slot, or one from before it was
 *   replaced.
 * - `reset`: show the reply, and report that the session had seen data which is lost.
 */
export type ReadFreshness = "current" | "behind" | "moved" | "lost" | "reset";

export function verdictOn({ mark, last }: Sight, expected: Expectation): ReadFreshness {
  const { role, mapEpoch, since, needs, looks, isStrict } = expected;
  if (mark === null || mark.epoch < since) {
    if (role === "replica") return "behind";
    return (mark === null || mark.state === "own") && looks > 0 ? "lost" : "moved";
  }
  const isServed = mark.state === "own" && mark.epoch <= mapEpoch;
  // While a slot is between two shards nobody writes to it, so the previous owner has the current data.
  const isLastOwner = mark.state === "fenced" && looks > 0 && !isStrict;
  if (!isServed && !isLastOwner) return "moved";
  if (last >= needs || (role === "primary" && !Number.isFinite(needs))) return "current";
  if (role === "replica") return "behind";
  return looks < LOOKS_MAX ? "moved" : "reset";
}
