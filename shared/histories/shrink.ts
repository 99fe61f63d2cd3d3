/**
 * @module
 * Reduces a history with a violation to the few calls that show it, so that a person can follow them.
 *
 * Removing the write of a value but not its read would create a new violation. A call that observes a state therefore
 * is kept only together with every call that may have produced that state.
 */
import { groupBy } from "./group-by.ts";
import { foundAmong, type Trace } from "./model.ts";

/**
 * Removes operations for as long as the rest is still invalid, and preserves their order. The result is minimal:
 * removing any remaining operation, with its dependents, would make it valid. `isWrong(operations)` must be true. Calls
 * `isWrong` about k log n times, where k of n operations remain.
 */
export function shrink<Operation>(
  operations: readonly Operation[],
  traceOf: (operation: Operation) => Trace,
  isWrong: (operations: readonly Operation[]) => boolean,
): readonly Operation[] {
  const foundBy = foundAmong(operations.map(traceOf));
  const finders = groupBy(operations, (operation) => foundBy(traceOf(operation)));
  const withDependents = (chosen: readonly Operation[]): ReadonlySet<Operation> => {
    const all = new Set(chosen);
    // The loop also visits the operations that it adds to the set.
    for (const operation of all) {
      for (const state of traceOf(operation).leaves) {
        for (const dependent of finders.get(state) ?? []) all.add(dependent);
      }
    }
    return all;
  };
  let rest = operations;
  let size = Math.ceil(operations.length / 2);
  for (;;) {
    const before = rest.length;
    for (let at = 0; at < rest.length; ) {
      const taken = withDependents(rest.slice(at, at + size));
      const smaller = rest.filter((operation) => !taken.has(operation));
      if (smaller.length > 0 && isWrong(smaller)) rest = smaller;
      else at += size;
    }
    if (size > 1) size = Math.ceil(size / 2);
    else if (rest.length === before) return rest;
  }
}
