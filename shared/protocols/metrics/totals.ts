/**
 * @module
 * Counters by subject, and how two sets of counters are merged.
 *
 * A subject is an operation (`leaderboard.submit`) or a pattern (`cache-aside`). A counter is a `kind:label` pair
 * (`status:200`, `code:held`, `le:0.005`, `event:hits`) or a kind alone (`trips`). Counters are plain names, so a
 * Worker and a hub of different versions can add up counters that only one of them defines.
 *
 * Invariants:
 *
 * 1. Adding is commutative and loses nothing: the total of a counter is the sum of its deltas.
 * 2. The number of subjects, and of counters per subject, is bounded. Any excess is counted as `other`.
 */
import type { HealthSignal } from "./health-signals.ts";

export type Counters = Readonly<Record<string, number>>;

export type Totals = Readonly<Record<string, Counters>>;

export const SUBJECTS_MAX = 400;
export const COUNTERS_MAX = 150;
export const OVERFLOW_LABEL = "other";

/** What an isolate has counted since its previous batch. */
export interface CounterBatch {
  /** The batch's number within its isolate, starting at 1. A resent batch keeps its number. */
  readonly sequence: number;
  readonly delta: Totals;
  readonly signs?: readonly HealthSignal[];
}

/** One delivery of an isolate's counts to the hub. */
export interface Batch extends CounterBatch {
  /** A random ID that identifies the isolate. */
  readonly source: string;
  /** Earlier batches that may not have been stored yet, oldest first. */
  readonly earlier?: readonly CounterBatch[];
  /** The isolate retains the batch and resends it, so the hub may respond before it has stored the batch. */
  readonly canWait?: boolean;
}

/** Adds two sets of counters. The sum has at most `COUNTERS_MAX` counters, plus `other`. */
export function addCounters(total: Counters, delta: Counters): Counters {
  const sum = new Map(Object.entries(total));
  for (const [name, value] of Object.entries(delta)) {
    const counterName = sum.has(name) || sum.size < COUNTERS_MAX ? name : overflowCounter(name);
    sum.set(counterName, (sum.get(counterName) ?? 0) + value);
  }
  return Object.fromEntries(sum);
}

/**
 * Returns the overflow counter for a name, such as `status:other` for `status:418`. The label is lost, but the kind is
 * preserved.
 */
function overflowCounter(name: string): string {
  const [kind, label] = name.split(":", 2);
  return label === undefined ? OVERFLOW_LABEL : `${kind}:${OVERFLOW_LABEL}`;
}
