/**
 * @module
 * The definition of linearizability, checked by trying every order. Tests compare the fast checkers with it.
 */
import type { Operation } from "../history.ts";

/**
 * Whether the calls on one key have an order in which `step` allows each result, and no call comes after one that began
 * when it had already ended. A call with an unknown outcome is optional. This takes n! steps, so use it for fewer than
 * ten operations. `step` returns the states that a call may lead to, or none if its result is impossible.
 */
export function someOrderFits<State, Call, Result>(
  operations: readonly Operation<Call, Result>[],
  state: State,
  step: (state: State, call: Call, answer: Result | null) => readonly State[],
): boolean {
  if (operations.every(({ ended }) => ended === null)) return true;
  return operations.some((next) => {
    const rest = operations.filter((other) => other !== next);
    if (rest.some(({ ended }) => ended !== null && ended.at < next.startedAt)) return false;
    return step(state, next.call, next.ended?.answer ?? null).some((after) =>
      someOrderFits(rest, after, step),
    );
  });
}
