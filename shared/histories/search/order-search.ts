/**
 * @module
 * Searches for a valid sequential order of the calls on one key. `linearizability.ts` explains the problem and the
 * algorithm.
 */
import type { Operation } from "../history.ts";
import type { Model, Trace } from "../model.ts";
import { type CallDependencies, NeededStates } from "./needed-states.ts";

/**
 * The indexes 0 to n - 1 as a linked list. Removing an index and restoring it take constant time. Indexes must be
 * restored in the reverse order of their removal.
 */
class UnplacedList {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #end: number;

  constructor(length: number) {
    this.#end = length;
    // One extra sentinel entry links the last number to the first.
    this.#next = Int32Array.from({ length: length + 1 }, (_, index) => (index + 1) % (length + 1));
    this.#previous = Int32Array.from(
      { length: length + 1 },
      (_, index) => (index + length) % (length + 1),
    );
  }

  /** Returns the first remaining number, or `length` if there is none. */
  first(): number {
    return this.after(this.#end);
  }

  after(index: number): number {
    return this.#next[index] ?? this.#end;
  }

  remove(index: number): void {
    const [previous, next] = [this.#previous[index] ?? this.#end, this.after(index)];
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  putBack(index: number): void {
    this.#next[this.#previous[index] ?? this.#end] = index;
    this.#previous[this.after(index)] = index;
  }

  /** Serializes the remaining numbers below `index`. */
  before(index: number): string {
    let text = "";
    for (let at = this.first(); at < index; at = this.after(at)) text += `${at},`;
    return text;
  }
}

export type OrderSearchResult =
  | { readonly kind: "some"; readonly steps: number }
  | { readonly kind: "none"; readonly steps: number }
  | { readonly kind: "undecided"; readonly steps: number };

export function searchOrder<State, Call, Result>(
  model: Model<State, Call, Result>,
  operations: readonly Operation<Call, Result>[],
  stepsMax: number,
): OrderSearchResult {
  return new OrderSearch(model, operations, stepsMax).run();
}

/** The state of the search: what the placed calls have led to, and which call is tried next. */
interface Position<State> {
  /** All states that the model may be in, and a text that identifies them. */
  readonly states: readonly State[];
  readonly statesText: string;
  /** The highest index in `calls` of a placed call. */
  readonly latest: number;
  readonly at: number;
  /** The earliest end among the unplaced calls before `at`. A call that began later cannot be next. */
  readonly firstEnd: number;
  /** The last placed call that changed the state. */
  readonly changedBy: number | null;
  /** Number of calls that must still be placed. */
  readonly owed: number;
}

interface PlacedCall<State> {
  readonly call: number;
  readonly from: Position<State>;
  /** True if no other position for this call can lead to a valid order, so backtracking skips the call. */
  readonly isSettled: boolean;
}

class OrderSearch<State, Call, Result> {
  readonly #model: Model<State, Call, Result>;
  readonly #stepsMax: number;
  /** Sorted by start time. */
  readonly #calls: readonly TracedCall<Call, Result>[];
  readonly #unplaced: UnplacedList;
  readonly #neededStates: NeededStates;
  readonly #order: PlacedCall<State>[] = [];
  /** The combinations of placed calls and resulting states that have already been tried. */
  readonly #visited = new Set<string>();
  #position: Position<State>;
  #steps = 0;

  constructor(
    model: Model<State, Call, Result>,
    operations: readonly Operation<Call, Result>[],
    stepsMax: number,
  ) {
    this.#model = model;
    this.#stepsMax = stepsMax;
    this.#calls = dropUnneededCalls(tracedCalls(model, operations));
    this.#unplaced = new UnplacedList(this.#calls.length);
    this.#neededStates = new NeededStates(this.#calls);
    const states = [model.initial];
    const owed = this.#calls.filter(({ isOwed }) => isOwed).length;
    this.#position = {
      states,
      statesText: joinKeys([model.key(model.initial)]),
      changedBy: null,
      latest: -1,
      owed,
      ...this.#firstCandidate(),
    };
  }

  run(): OrderSearchResult {
    while (this.#position.owed > 0) {
      const { at, firstEnd } = this.#position;
      const call = this.#calls[at];
      if (call === undefined || call.startedAt > firstEnd) {
        if (!this.#backtrack()) return { kind: "none", steps: this.#steps };
        continue;
      }
      if (this.#steps >= this.#stepsMax) return { kind: "undecided", steps: this.#steps };
      this.#steps += 1;
      const next = this.#place(call);
      if (next !== null) this.#position = next;
      else this.#position = this.#skipCandidate(this.#position);
    }
    return { kind: "some", steps: this.#steps };
  }

  /**
   * Appends the call to the order. Returns `null` if the call is not valid here, or if no valid order can continue
   * after it.
   */
  #place(call: TracedCall<Call, Result>): Position<State> | null {
    const from = this.#position;
    const { at } = from;
    if (!this.#neededStates.fitsAfter(at, from.changedBy)) return null;
    const after = this.#nextStates(from.states, call);
    if (after.size === 0) return null;
    const statesText = joinKeys([...after.keys()].toSorted());
    const latest = Math.max(from.latest, at);
    this.#unplaced.remove(at);
    this.#neededStates.remove(at);
    const visitKey = `${latest}:${this.#unplaced.before(latest)}:${statesText}`;
    const isUnneeded = !call.isOwed && this.#neededStates.isUnwanted(at);
    if (
      isUnneeded ||
      this.#neededStates.losesState(at, from.changedBy) ||
      this.#visited.has(visitKey)
    ) {
      this.#putBack(at);
      return null;
    }
    this.#visited.add(visitKey);
    const { changes } = call;
    const isSettled = changes
      ? this.#neededStates.isIndifferent(at, from.changedBy)
      : statesText === from.statesText;
    this.#order.push({ call: at, from, isSettled });
    return {
      states: [...after.values()],
      statesText,
      latest,
      changedBy: changes ? at : from.changedBy,
      owed: from.owed - (call.isOwed ? 1 : 0),
      ...this.#firstCandidate(),
    };
  }

  #nextStates(
    states: readonly State[],
    { call, ended }: TracedCall<Call, Result>,
  ): Map<string, State> {
    const after = new Map<string, State>();
    for (const state of states) {
      for (const next of this.#model.step(state, call, ended?.answer ?? null)) {
        after.set(this.#model.key(next), next);
      }
    }
    return after;
  }

  /**
   * Backtracks to the last call that may fit elsewhere, and continues with the next candidate. Returns false if there
   * is none.
   */
  #backtrack(): boolean {
    for (let last = this.#order.pop(); last !== undefined; last = this.#order.pop()) {
      this.#putBack(last.call);
      if (last.isSettled) continue;
      this.#position = this.#skipCandidate(last.from);
      return true;
    }
    return false;
  }

  #putBack(index: number): void {
    this.#unplaced.putBack(index);
    this.#neededStates.putBack(index);
  }

  #firstCandidate(): Pick<Position<State>, "at" | "firstEnd"> {
    return { at: this.#unplaced.first(), firstEnd: Number.POSITIVE_INFINITY };
  }

  #skipCandidate(position: Position<State>): Position<State> {
    const end = this.#calls[position.at]?.ended?.at ?? Number.POSITIVE_INFINITY;
    const firstEnd = Math.min(position.firstEnd, end);
    return { ...position, at: this.#unplaced.after(position.at), firstEnd };
  }
}

/** Joins the keys with length prefixes, so that the result is unambiguous. */
const joinKeys = (keys: readonly string[]): string =>
  keys.map((key) => `${key.length}:${key}`).join("");

interface TracedCall<Call, Result> extends Operation<Call, Result>, CallDependencies {
  /** Whether the call may change the state. */
  readonly changes: boolean;
}

/** The trace for a model without `trace`: each call may have observed the state that any other call produced. */
const WILDCARD_TRACE: Trace = { shows: ["anything"], leaves: ["anything"] };

const tracedCalls = <State, Call, Result>(
  model: Model<State, Call, Result>,
  operations: readonly Operation<Call, Result>[],
): readonly TracedCall<Call, Result>[] =>
  operations
    .map((operation) => {
      const { call, ended } = operation;
      const trace = model.trace?.(call, ended?.answer ?? null) ?? WILDCARD_TRACE;
      return { ...operation, trace, isOwed: ended !== null, changes: trace.leaves.length > 0 };
    })
    .toSorted((a, b) => a.startedAt - b.startedAt);

/** Drops calls with an unknown outcome that no other call depends on, because they may never have happened. */
function dropUnneededCalls<Call extends CallDependencies>(calls: readonly Call[]): readonly Call[] {
  const neededStates = new NeededStates(calls);
  return calls.filter(({ isOwed }, index) => isOwed || !neededStates.isUnwanted(index));
}
