/**
 * @module
 * Checks whether a history is linearizable: is there one order of the calls on each key in which every response is
 * valid for a sequential model, and in which no call comes before one that had already ended when it began? Works for
 * any model.
 *
 * The verdict `undecided` means that the search reached its step limit without a result. The history may be right or
 * wrong, so it never counts as a pass. Some hundred calls on a key are decided in milliseconds. A history of thousands
 * of calls may stay undecided if it is wrong, because then every order must be tried. For keys that are only read and
 * written, each time with a new value, `register-check.ts` always decides, at any length.
 *
 * Method: place one call after the other; if no call fits, backtrack. The same set of placed calls with the same state
 * is never tried twice. (Wing and Gong, "Testing and verifying concurrent objects", 1993; Lowe, "Testing for
 * linearizability", 2017.) Each key is checked independently: if each has such an order, then so has the whole history.
 */
import { groupBy } from "./group-by.ts";
import type { Operation } from "./history.ts";
import type { Model } from "./model.ts";
import { searchOrder } from "./search/order-search.ts";
import { shrink } from "./shrink.ts";
import type { Trace } from "./state-dependencies.ts";

export type LinearizabilityResult<Call, Answer> =
  | { readonly kind: "linearizable" }
  | {
      readonly kind: "violation";
      readonly key: string;
      /** Calls that contradict each other, in the order in which they began; as few as the limit of steps allowed to find. */
      readonly operations: readonly Operation<Call, Answer>[];
      readonly reason: string;
    }
  /** The search gave up on these keys: they may still hold a violation. Not a pass. */
  | { readonly kind: "undecided"; readonly keys: readonly string[] };

/** `stepsMax`: steps of the search for each key, and as many again to find the fewest calls that show a violation. A million take seconds. */
export function checkLinearizable<State, Call, Answer>(
  model: Model<State, Call, Answer>,
  operations: readonly Operation<Call, Answer>[],
  { stepsMax }: { readonly stepsMax: number },
): LinearizabilityResult<Call, Answer> {
  const undecided: string[] = [];
  for (const [key, ofKey] of groupBy(operations, (operation) => operation.key)) {
    const found = searchOrder(model, ofKey, stepsMax);
    if (found.kind === "undecided") undecided.push(key);
    if (found.kind !== "none") continue;
    const fewest = fewestOf(model, ofKey, stepsMax);
    return {
      kind: "violation",
      key,
      operations: fewest,
      reason: reasonFor(fewest.length),
    };
  }
  return undecided.length === 0 ? { kind: "linearizable" } : { kind: "undecided", keys: undecided };
}

const reasonFor = (calls: number): string =>
  calls === 1
    ? "no write by any client explains this result"
    : `no order of these ${calls} calls explains their results`;

function fewestOf<State, Call, Answer>(
  model: Model<State, Call, Answer>,
  operations: readonly Operation<Call, Answer>[],
  stepsMax: number,
): readonly Operation<Call, Answer>[] {
  let stepsLeft = stepsMax;
  const isWrongFor = (judge: typeof model) => (some: typeof operations) => {
    const found = searchOrder(judge, some, stepsLeft);
    stepsLeft -= found.steps;
    return found.kind === "none";
  };
  const ordered = operations.toSorted((a, b) => a.startedAt - b.startedAt);
  const { simpler = model } = model;
  const judge = isWrongFor(simpler)(ordered) ? simpler : model;
  return shrink(
    ordered,
    ({ call, ended }) => judge.trace?.(call, ended?.answer ?? null) ?? NO_TRACE,
    isWrongFor(judge),
  );
}

const NO_TRACE: Trace = { shows: [], leaves: [] };
