import type { Trace } from "./state-dependencies.ts";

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
