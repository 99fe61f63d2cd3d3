import type { Trace } from "./state-dependencies.ts";

/** The sequential behaviour of one key: which responses are valid if its calls come one after the other. */
export interface Model<State, Call, Answer> {
  readonly initial: State;
  /**
   * The states that the call may lead to; none if this answer is wrong in this state. `null` stands for a lost answer:
   * the call took effect, but its result is unknown.
   */
  step(state: State, call: Call, answer: Answer | null): readonly State[];
  /** Two states have the same key only if no call can tell them apart. */
  key(state: State): string;
  /**
   * What the call tells about the states before and after it, by the rules of `Trace`. Without it searches take much
   * longer, and a reported violation may lack the write of a value that was read.
   */
  trace?(call: Call, answer: Answer | null): Trace;
  /** A model that checks less of each answer. If it finds a violation too, that one has fewer calls. */
  readonly simpler?: Model<State, Call, Answer>;
}
