/**
 * @module
 * Checks a history of reads and writes of one item against the pattern's guarantee.
 *
 * Times are positions in a total order of events. A read that starts after a write was acknowledged must return that
 * write or a newer one. An unacknowledged write may or may not be visible at any time after its start.
 */
export interface Write {
  /** Increases in the order in which Postgres applied the writes. */
  readonly version: number;
  /** JSON text, or null for a delete. */
  readonly value: string | null;
  readonly startedAt: number;
  /** When the write returned a 2xx. Null if it did not, or if it used `invalidate=async`. */
  readonly acknowledgedAt: number | null;
}

export interface Read {
  readonly startedAt: number;
  readonly endedAt: number;
  /** Null if the read found no item. */
  readonly version: number | null;
  readonly value: string | null;
}

/** Returns a description of each invalid read. */
export function violations(writes: readonly Write[], reads: readonly Read[]): string[] {
  return reads.flatMap((read) => {
    const wrong = violationOf(writes, read);
    return wrong === null ? [] : [wrong];
  });
}

function violationOf(writes: readonly Write[], read: Read): string | null {
  const acknowledged = writes.filter(
    ({ acknowledgedAt }) => acknowledgedAt !== null && acknowledgedAt < read.startedAt,
  );
  const newestAcknowledged = Math.max(0, ...acknowledged.map(({ version }) => version));
  if (read.version === null && newestAcknowledged === 0) return null;
  const seen = writes.filter(
    ({ startedAt, value, version }) =>
      startedAt <= read.endedAt &&
      (read.version === null ? value === null : version === read.version && value === read.value),
  );
  if (seen.length === 0) return `read ${read.version} = ${read.value}, which nobody wrote`;
  const version = Math.max(...seen.map((write) => write.version));
  return version < newestAcknowledged
    ? `read version ${version} after ${newestAcknowledged} was acknowledged`
    : null;
}
