/**
 * @module
 * The values of one key in the order of its writes, and which of them a read may return.
 *
 * Each value has a position. Its expiry comes half a position later.
 */
export interface Value {
  /** Null deletes. */
  readonly text: string | null;
  /** Null for a value that does not expire. */
  readonly ttlMs: number | null;
  readonly startedAtMs: number;
  /** When the write was acknowledged; infinite until then. */
  writtenAtMs: number;
}

export interface ObservedValue {
  readonly text: string | null;
  readonly startedAtMs: number;
  readonly endedAtMs: number;
}

/**
 * The position of the value that a read returned, at or after `floor`. Null if no correct store could have returned it.
 */
export function positionOf(
  values: readonly Value[],
  floor: number,
  { text, startedAtMs, endedAtMs }: ObservedValue,
): number | null {
  for (const [at, value] of values.entries()) {
    const { ttlMs } = value;
    const mustBeGone = ttlMs !== null && value.writtenAtMs + ttlMs <= startedAtMs;
    if (at >= floor && value.text === text && !mustBeGone) return at;
    const mayBeGone = ttlMs !== null && value.startedAtMs + ttlMs <= endedAtMs;
    if (at + 0.5 >= floor && text === null && mayBeGone) return at + 0.5;
  }
  return null;
}
