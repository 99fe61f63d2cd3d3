/**
 * @module
 * What an operation tells about the state before it and the state after it. This shows which operations depend on each
 * other: a read of "b" depends on the write of "b".
 */

/** States are named by any text. */
export interface Trace {
  /**
   * The state that it found: the first of these names that any operation leaves, or the beginning if none does. The
   * operation fits only where the last change left that name, or before all changes. Empty: it fits everywhere.
   */
  readonly shows: readonly string[];
  /** Names of the state that it left. Empty: it never changes anything. */
  readonly leaves: readonly string[];
}

/** The state before the first change, when it has no other name. */
export const BEGINNING = "";

/** Returns the one name that an operation of `traces` has found; `null` if it tells nothing. */
export function foundAmong(traces: readonly Trace[]): (trace: Trace) => string | null {
  const left = new Set(traces.flatMap(({ leaves }) => leaves));
  return ({ shows }) =>
    shows.length === 0 ? null : (shows.find((name) => left.has(name)) ?? BEGINNING);
}
