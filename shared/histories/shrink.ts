/**
 * @module
 * Reduces a history with a violation to the few calls that show it, so that a person can follow them.
 *
 * Removing the write of a value but not its read would create a new violation. A call that observes a state therefore
 * is kept only together with every call that may have produced that state.
 */
import { createObservedStateResolver, type Trace } from "./model.ts";

/**
 * Removes operations for as long as the rest is still invalid, and preserves their order. The result is minimal:
 * removing any remaining operation, with its dependents, would make it valid. `isViolation(operations)` must be true. Calls
 * `isViolation` about k log n times, where k of n operations remain.
 */
export function shrink<Operation>(
  operations: readonly Operation[],
  traceOf: (operation: Operation) => Trace,
  isViolation: (operations: readonly Operation[]) => boolean,
): readonly Operation[] {
  const observedStateOf = createObservedStateResolver(operations.map(traceOf));
  const observersByState = Map.groupBy(operations, (operation) =>
    observedStateOf(traceOf(operation)),
  );
  const withDependents = (chosen: readonly Operation[]): ReadonlySet<Operation> => {
    const all = new Set(chosen);
    // The loop also visits the operations that it adds to the set.
    for (const operation of all) {
      for (const state of traceOf(operation).leaves) {
        for (const dependent of observersByState.get(state) ?? []) all.add(dependent);
      }
    }
    return all;
  };
  let rest = operations;
  let chunkSize = Math.ceil(operations.length / 2);
  for (;;) {
    const before = rest.length;
    for (let index = 0; index < rest.length;) {
      const removed = withDependents(rest.slice(index, index + chunkSize));
      const smaller = rest.filter((operation) => !removed.has(operation));
      if (smaller.length > 0 && isViolation(smaller)) rest = smaller;
      else index += chunkSize;
    }
    if (chunkSize > 1) chunkSize = Math.ceil(chunkSize / 2);
    else if (rest.length === before) return rest;
  }
}
