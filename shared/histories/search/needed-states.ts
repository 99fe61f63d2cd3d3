/**
 * @module
 * Tracks which states the calls that are not yet placed in the order still need to observe. An order that overwrites
 * such a state for good cannot be valid, and detecting this early prunes the search.
 */
import { BEGINNING, foundAmong, type Trace } from "../model.ts";

export interface Witness {
  readonly trace: Trace;
  /** Whether the call must be placed. A call with an unknown outcome is optional. */
  readonly isOwed: boolean;
}

interface State {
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
  readonly found: State | null;
  readonly left: readonly State[];
}

export class Witnesses {
  readonly #calls: readonly StateUsage[];
  readonly #beginning: readonly State[];

  constructor(witnesses: readonly Witness[]) {
    const states = new Map<string, State>();
    const stateOf = (name: string): State => {
      const state = states.get(name) ?? { wanted: 0, owed: 0, sources: 0 };
      states.set(name, state);
      return state;
    };
    const foundBy = foundAmong(witnesses.map(({ trace }) => trace));
    this.#beginning = [stateOf(BEGINNING)];
    this.#calls = witnesses.map(({ trace, isOwed }) => {
      const found = foundBy(trace);
      const left = trace.leaves.map(stateOf);
      return { isOwed, found: found === null ? null : stateOf(found), left };
    });
    for (const place of this.#calls.keys()) this.putBack(place);
  }

  /**
   * Whether the call can follow the last change, which the call `before` made. `before` is `null` if nothing has
   * changed yet.
   */
  fitsAfter(place: number, before: number | null): boolean {
    const found = this.#calls[place]?.found ?? null;
    return found === null || before === null || this.#leftBy(before).includes(found);
  }

  /** Marks the call as placed, so that it no longer counts as needing or producing a state. */
  remove(place: number): void {
    this.#count(place, -1);
  }

  putBack(place: number): void {
    this.#count(place, 1);
  }

  /**
   * Whether this call overwrites a state that an unplaced call still needs and that no unplaced call can restore. That
   * state was produced by the call `before`, or is the initial state if `before` is `null`. Call this after
   * `remove(place)`.
   */
  losesState(place: number, before: number | null): boolean {
    const left = this.#leftBy(place);
    if (left.length === 0) return false;
    return this.#leftBy(before).some(
      (state) => state.owed > 0 && state.sources === 0 && !left.includes(state),
    );
  }

  /**
   * Whether this position is as good as any other for a required call that is valid here. That is the case if the state
   * that the call observed cannot recur, and no other call needs that state or the state that the call produces. It is
   * never the case before the first change, because a later state may equal the initial one without sharing its name.
   * Call this after `remove(place)`.
   */
  isIndifferent(place: number, before: number | null): boolean {
    if (before === null || (this.#calls[place]?.found?.sources ?? 0) > 0) return false;
    return this.isUnwanted(place) && this.#leftBy(before).every(({ wanted }) => wanted === 0);
  }

  /** Whether no unplaced call needs the state that this call produces. */
  isUnwanted(place: number): boolean {
    return this.#leftBy(place).every(({ wanted }) => wanted === 0);
  }

  #leftBy(place: number | null): readonly State[] {
    return place === null ? this.#beginning : (this.#calls[place]?.left ?? []);
  }

  #count(place: number, by: 1 | -1): void {
    const call = this.#calls[place];
    if (call === undefined) return;
    if (call.found !== null) {
      call.found.wanted += by;
      if (call.isOwed) call.found.owed += by;
    }
    for (const state of call.left) state.sources += by;
  }
}
