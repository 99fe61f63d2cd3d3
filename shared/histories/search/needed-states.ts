/**
 * @module
 * Keeps track of the states that unplaced calls still need. An order that leaves such a state for good cannot be right.
 * Seeing this at once saves the search from trying everything that could follow.
 */
import { BEGINNING, foundAmong, type Trace } from "../state-dependencies.ts";

export interface Witness {
  readonly trace: Trace;
  /** Whether the call must be placed; one of unknown outcome need not be. */
  readonly isOwed: boolean;
}

interface State {
  /** Unplaced calls that fit only in this state, and how many of them must be placed. */
  wanted: number;
  owed: number;
  /** Unplaced calls that may lead to this state. */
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

  /** Whether the call may come after the last change, made by the call `before`; `null`: nothing has changed yet. */
  fitsAfter(place: number, before: number | null): boolean {
    const found = this.#calls[place]?.found ?? null;
    return found === null || before === null || this.#leftBy(before).includes(found);
  }

  /** The call is placed: it no longer needs a state, and leads to none later. */
  remove(place: number): void {
    this.#count(place, -1);
  }

  putBack(place: number): void {
    this.#count(place, 1);
  }

  /**
   * After `remove(place)`: does this call end a state, left by the call `before` (`null`: the beginning), that an
   * unplaced call still needs and no unplaced call can restore?
   */
  losesState(place: number, before: number | null): boolean {
    const left = this.#leftBy(place);
    if (left.length === 0) return false;
    return this.#leftBy(before).some(
      (state) => state.owed > 0 && state.sources === 0 && !left.includes(state),
    );
  }

  /**
   * After `remove(place)`, for a call that must be placed and fits here: is this place as good as any other? It is if
   * the state that the call found will not recur, and no other call needs that state or the one that the call leaves.
   * (Never before the first change: a later state may equal the beginning, and its names do not tell.)
   */
  isIndifferent(place: number, before: number | null): boolean {
    if (before === null || (this.#calls[place]?.found?.sources ?? 0) > 0) return false;
    return this.isUnwanted(place) && this.#leftBy(before).every(({ wanted }) => wanted === 0);
  }

  /** No unplaced call needs what this one leaves. */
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
