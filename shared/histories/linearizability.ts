/**
 * @module
 * Checks whether a history is linearizable: is there an order of the calls on each key in which every response is valid
 * for a sequential model, and in which no call precedes one that had already ended when it began? Works for any model.
 *
 * The result `undecided` means that the search reached its step limit. The history may or may not be valid, so this
 * never counts as a pass. A few hundred calls on a key are decided in milliseconds. An invalid history of thousands of
 * calls may stay undecided, because every order must be tried. For keys that are only read and written, with a unique
 * value per write, `register-check.ts` always decides, at any length.
 *
 * Method: place one call after another, and backtrack when no call fits. The same set of placed calls with the same
 * state is never tried twice. (Wing and Gong, "Testing and verifying concurrent objects", 1993; Lowe, "Testing for
 * linearizability", 2017.) Each key is checked independently, because a history is linearizable if the history of every
 * key is.
 */
import type { Operation } from "./history.ts";
import type { Model, Trace } from "./model.ts";
import { searchOrder } from "./search/order-search.ts";
import { shrink } from "./shrink.ts";

export type LinearizabilityResult<Call, Result> =
  | { readonly kind: "linearizable" }
  | {
      readonly kind: "violation";
      readonly key: string;
      /** The calls that contradict each other, in start order, minimized as far as the step limit allowed. */
      readonly operations: readonly Operation<Call, Result>[];
      readonly reason: string;
    }
  /** The search gave up on these keys: they may still hold a violation. Not a pass. */
  | { readonly kind: "undecided"; readonly keys: readonly string[] };

/**
 * `stepsMax` limits the search for each key, and separately the minimization of a violation. A million steps take
 * seconds.
 */
export function checkLinearizable<State, Call, Result>(
  model: Model<State, Call, Result>,
  operations: readonly Operation<Call, Result>[],
  { stepsMax }: { readonly stepsMax: number },
): LinearizabilityResult<Call, Result> {
  const undecided: string[] = [];
  for (const [key, keyOperations] of Map.groupBy(operations, (operation) => operation.key)) {
    const search = searchOrder(model, keyOperations, stepsMax);
    if (search.kind === "undecided") undecided.push(key);
    if (search.kind !== "none") continue;
    const minimalViolation = minimizeViolation(model, keyOperations, stepsMax);
    return {
      kind: "violation",
      key,
      operations: minimalViolation,
      reason: describeViolation(minimalViolation.length),
    };
  }
  return undecided.length === 0 ? { kind: "linearizable" } : { kind: "undecided", keys: undecided };
}

const describeViolation = (calls: number): string =>
  calls === 1
    ? "no write by any client explains this result"
    : `no order of these ${calls} calls explains their results`;

function minimizeViolation<State, Call, Result>(
  model: Model<State, Call, Result>,
  operations: readonly Operation<Call, Result>[],
  stepsMax: number,
): readonly Operation<Call, Result>[] {
  let stepsLeft = stepsMax;
  const violatesModel = (checker: typeof model) => (subset: typeof operations) => {
    const search = searchOrder(checker, subset, stepsLeft);
    stepsLeft -= search.steps;
    return search.kind === "none";
  };
  const ordered = operations.toSorted((a, b) => a.startedAt - b.startedAt);
  const { simpler = model } = model;
  const checker = violatesModel(simpler)(ordered) ? simpler : model;
  return shrink(
    ordered,
    ({ call, ended }) => checker.trace?.(call, ended?.answer ?? null) ?? NO_TRACE,
    violatesModel(checker),
  );
}

const NO_TRACE: Trace = { shows: [], leaves: [] };
