/**
 * @module
 * Tracks which states the calls that are not yet placed in the order still need to observe. An order that overwrites
 * such a state for good cannot be valid, and detecting this early prunes the search.
 */
import { createObservedStateResolver, INITIAL_STATE_NAME, type Trace } from "../model.ts";

export interface CallDependencies {
  readonly trace: Trace;
  /** Whether the call must be placed. A call with an unknown outcome is optional. */
  readonly isOwed: boolean;
}

interface StateCounts {
  /**
   * `wanted` is the number of unplaced calls that are valid only in this state. `owed` counts those among them that
   * must be placed.
   */
  wanted: number;
  owed: number;
  /** The number of unplaced calls that may lead to this state. */
  sources: number;
}

interface StateUsage {
  readonly isOwed: boolean;
  readonly found: StateCounts | null;
  readonly left: readonly StateCounts[];
}

export class NeededStates {
  readonly #calls: readonly StateUsage[];
  readonly #initialStates: readonly StateCounts[];

  constructor(calls: readonly CallDependencies[]) {
    const states = new Map<string, StateCounts>();
    const stateOf = (name: string): StateCounts => {
      const state = states.get(name) ?? { wanted: 0, owed: 0, sources: 0 };
      states.set(name, state);
      return state;
    };
    const observedStateOf = createObservedStateResolver(calls.map(({ trace }) => trace));
    this.#initialStates = [stateOf(INITIAL_STATE_NAME)];
    this.#calls = calls.map(({ trace, isOwed }) => {
      const found = observedStateOf(trace);
      const left = trace.leaves.map(stateOf);
      return { isOwed, found: found === null ? null : stateOf(found), left };
    });
    for (const index of this.#calls.keys()) this.putBack(index);
  }

  /**
   * Whether the call can follow the last change, which the call `lastWriter` made. `lastWriter` is `null` if nothing has
   * changed yet.
   */
  fitsAfter(index: number, lastWriter: number | null): boolean {
    const found = this.#calls[index]?.found ?? null;
    return (
      found === null || lastWriter === null || this.#statesProducedBy(lastWriter).includes(found)
    );
  }

  /** Marks the call as placed, so that it no longer counts as needing or producing a state. */
  remove(index: number): void {
    this.#adjustCounts(index, -1);
  }

  putBack(index: number): void {
    this.#adjustCounts(index, 1);
  }

  /**
   * Whether this call overwrites a state that an unplaced call still needs and that no unplaced call can restore. That
   * state was produced by the call `lastWriter`, or is the initial state if `lastWriter` is `null`. Call this after
   * `remove(place)`.
   */
  losesState(index: number, lastWriter: number | null): boolean {
    const left = this.#statesProducedBy(index);
    if (left.length === 0) return false;
    return this.#statesProducedBy(lastWriter).some(
      (state) => state.owed > 0 && state.sources === 0 && !left.includes(state),
    );
  }

  /**
   * Whether this position is as good as any other for a required call that is valid here. That is the case if the state
   * that the call observed cannot recur, and no other call needs that state or the state that the call produces. It is
   * never the case before the first change, because a later state may equal the initial one without sharing its name.
   * Call this after `remove(place)`.
   */
  isIndifferent(index: number, lastWriter: number | null): boolean {
    if (lastWriter === null || (this.#calls[index]?.found?.sources ?? 0) > 0) return false;
    return (
      this.isUnwanted(index) &&
      this.#statesProducedBy(lastWriter).every(({ wanted }) => wanted === 0)
    );
  }

  /** Whether no unplaced call needs the state that this call produces. */
  isUnwanted(index: number): boolean {
    return this.#statesProducedBy(index).every(({ wanted }) => wanted === 0);
  }

  #statesProducedBy(index: number | null): readonly StateCounts[] {
    return index === null ? this.#initialStates : (this.#calls[index]?.left ?? []);
  }

  #adjustCounts(index: number, delta: 1 | -1): void {
    const call = this.#calls[index];
    if (call === undefined) return;
    if (call.found !== null) {
      call.found.wanted += delta;
      if (call.isOwed) call.found.owed += delta;
    }
    for (const state of call.left) state.sources += delta;
  }
}
