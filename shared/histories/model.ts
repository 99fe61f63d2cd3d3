/**
 * @module
 * The sequential model that a history is checked against, and the dependencies between its operations.
 */

/** The sequential behaviour of one key: which responses are valid if its calls come one after the other. */
export interface Model<State, Call, Result> {
  readonly initial: State;
  /**
   * Returns the states that the call can lead to, or none if this result is impossible in this state. A `null` result
   * means that the response was lost: the call took effect, but its result is unknown.
   */
  step(state: State, call: Call, answer: Result | null): readonly State[];
  /** Identifies a state. Two states may share a key only if no call can distinguish them. */
  key(state: State): string;
  /**
   * Describes the states before and after the call (see `Trace`). If this method is omitted, searches take much longer,
   * and a reported violation may lack the write of a value that was read.
   */
  trace?(call: Call, answer: Result | null): Trace;
  /**
   * A model that checks less of each result. If it also finds a violation, that violation has fewer calls and is
   * reported instead.
   */
  readonly simpler?: Model<State, Call, Result>;
}

/**
 * Describes the state that an operation observed and the state that it produced, using arbitrary names. This determines
 * which operations depend on each other: a read of "b" depends on the write of "b".
 */
export interface Trace {
  /**
   * Candidate names for the state that the operation observed. The first name that some operation produces is used, or
   * else the initial state. The operation can be ordered only where the latest change produced that name, or before all
   * changes. If the list is empty, the operation can be ordered anywhere.
   */
  readonly shows: readonly string[];
  /** The names of the state that the operation produced. Empty if the operation never changes the state. */
  readonly leaves: readonly string[];
}

/** The name of the state before the first change, if that state has no other name. */
export const INITIAL_STATE_NAME = "";

/**
 * Returns a function that resolves the name of the state that an operation observed, or `null` if the operation reveals
 * nothing.
 */
export function createObservedStateResolver(
  traces: readonly Trace[],
): (trace: Trace) => string | null {
  const producedStates = new Set(traces.flatMap(({ leaves }) => leaves));
  return ({ shows }) =>
    shows.length === 0
      ? null
      : (shows.find((name) => producedStates.has(name)) ?? INITIAL_STATE_NAME);
}
