/**
 * @module
 * Describes the state that an operation found and the state that it left. This determines which operations depend on
 * each other: a read of "b" depends on the write of "b".
 */

/** State names are arbitrary strings. */
export interface Trace {
  /**
   * Candidate names for the state that the operation found. The first name that any operation leaves is used, or else
   * the initial state. The operation fits only where the last change left that name, or before all changes. If the list
   * is empty, it fits anywhere.
   */
  readonly shows: readonly string[];
  /** The names of the state that the operation left. Empty if it never changes anything. */
  readonly leaves: readonly string[];
}

/** The state before the first change, when it has no other name. */
export const BEGINNING = "";

/**
 * Returns a function that resolves the name of the state that an operation found, or `null` if the operation reveals
 * nothing.
 */
export function foundAmong(traces: readonly Trace[]): (trace: Trace) => string | null {
  const left = new Set(traces.flatMap(({ leaves }) => leaves));
  return ({ shows }) =>
    shows.length === 0 ? null : (shows.find((name) => left.has(name)) ?? BEGINNING);
}
