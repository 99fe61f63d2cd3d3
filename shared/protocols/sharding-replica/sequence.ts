/**
 * @module
 * Every write to a stripe gets a higher sequence number than the write before it. The sequence number also encodes the
 * time of the write, by the clock of the database (Kulkarni et al., "Logical Physical Clocks", 2014).
 *
 * A change ID has the form `<epoch>.<sequence>.<slot>`. Of two changes to one record, the later one has the higher
 * epoch, or the same epoch and the higher sequence number. No two writes in a deployment have the same change ID, so it
 * serves as the record's version.
 */

/** Number of writes per millisecond that a stripe can accept before its sequence number runs ahead of the clock. */
export const SEQUENCES_PER_MS = 8;

export function timeOfSequence(sequence: number): number {
  return sequence / SEQUENCES_PER_MS;
}

/** Assumed upper bound on the clock skew between two databases. Beyond it, each database uses only its own clock. */
export const CLOCK_SKEW_MS_MAX = 10_000;

/**
 * Returns the time against which a stripe checks expiry, which is no earlier than the time of its last sequence number.
 * The sequence number moves with the slots, so an expired key cannot reappear on a shard whose clock is behind.
 * `expiring.lua` does the same.
 */
export function timeOfStripe(lastSequence: number, nowMs: number): number {
  const lastMs = Math.floor(timeOfSequence(lastSequence));
  return lastMs > nowMs && lastMs <= nowMs + CLOCK_SKEW_MS_MAX ? lastMs : nowMs;
}

/** Extracts the sequence number from a change ID. Returns 0 for an empty string. */
export function sequenceOf(changeId: string): number {
  return Number(changeId.split(".")[1] ?? 0);
}

/**
 * How long a tombstone is retained, together with the record's recent writes. This is much longer than a duplicate
 * write can take to arrive (`DEDUP_WINDOW_MS`), and than the interval between two copy passes over a moving slot.
 */
export const TOMBSTONE_MS = 10 * 60_000;
