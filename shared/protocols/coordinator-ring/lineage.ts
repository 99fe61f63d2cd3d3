/**
 * @module
 * Detects a leader whose database has lost its last writes, as after an Upstash failover. Such a leader still has its
 * promise, so it would serve old records and order new writes on top of them.
 *
 * A record's *lineage* lists the ballots that its key has had on the leader in this epoch. Two records have *forked* if
 * the newer one's lineage skips the older one, which proves that the leader has lost the older one.
 *
 * Invariants:
 *
 * 1. A ballot's counter is at least the leader's clock. No ballot is issued twice, and a lost record is older than every
 *    record that the leader orders afterwards.
 * 2. A follower never accepts or confirms a record that has forked from its own. If both followers have a lost write,
 *    nothing that skips it can be acknowledged.
 * 3. A lineage is trimmed only up to a record that a quorum has accepted. However many writes the leader orders in the
 *    meantime, their lineages therefore still skip the lost write.
 * 4. A read that finds a follower ahead of the leader queries the leader again (`read-attempt.ts`), and so does a copy
 *    (`sync-page.ts`).
 * 5. Recovery in a new epoch ignores a record that no quorum could have accepted (`newestEligible`).
 *
 * Whoever detects a rollback reports it, and the coordinator starts a new epoch, which recovers every key from a quorum.
 * Safety does not depend on the report, and a false report costs only an election.
 *
 * A lineage says nothing about earlier epochs. If a new leader loses a record that it has recovered and is then marked
 * complete, a follower that missed the copy cannot expose it: that follower's newer record, from an earlier epoch, looks
 * like a write that was never acknowledged.
 *
 * A read cannot detect the loss if it reaches a follower before the write does, and the leader after the rollback. It
 * returns the older record, but the write survives. Querying the two in turn would double the latency of every read.
 *
 * A record from before format 11 has no lineage, and skips nothing.
 */
import { type Ballot, compareBallots } from "./ballot.ts";
import { type Configuration, hasQuorum } from "./configuration.ts";

export interface Lineage {
  readonly epoch: number;
  /**
   * The record's own counter, followed by those of its predecessors. Nothing is known of ballots before the last one,
   * which is 0 if the lineage goes back to the start of the epoch.
   */
  readonly counters: readonly number[];
}

export interface Ordered {
  readonly ballot: Ballot;
  /** A removed tombstone leaves its lineage behind for two minutes, although it no longer has a ballot. */
  readonly lineage?: Lineage | undefined;
}

/** A lineage is trimmed whenever it has grown by this many ballots. */
const TRIM_INTERVAL = 16;

/** A leader orders no more writes to a key whose lineage has this many ballots. `write.lua` has the same limit. */
export const LINEAGE_LENGTH_MAX = 1_024;

export function isTrimDue({ lineage }: Ordered): boolean {
  return lineage !== undefined && lineage.counters.length % TRIM_INTERVAL === 0;
}

/** Whether `record` was ordered after `ballot` by a leader that had lost it. `lineage.lua` does the same. */
export function skips({ lineage }: Ordered, { epoch, counter }: Ballot): boolean {
  if (lineage?.epoch !== epoch) return false;
  const { counters } = lineage;
  const isInRange = counter < (counters[0] ?? 0) && counter > (counters.at(-1) ?? 0);
  return isInRange && !counters.includes(counter);
}

/** Whether the leader has lost a ballot that it had issued before `record` was read from it. */
export function hasLost(record: Ordered, issued: Ballot): boolean {
  const { ballot, lineage } = record;
  const newest = lineage ? { epoch: lineage.epoch, counter: lineage.counters[0] ?? 0 } : ballot;
  return compareBallots(newest, issued) < 0 || skips(record, issued);
}

/**
 * Returns the node with the newest record that may have been acknowledged, given the records of some nodes. Returns
 * null if that depends on the other nodes.
 */
export function newestEligible(
  configuration: Configuration,
  records: ReadonlyMap<string, Ordered>,
): string | null {
  const newestFirst = [...records].toSorted(([, a], [, b]) => compareBallots(b.ballot, a.ballot));
  for (const [source, record] of newestFirst) {
    const mayAccept = (node: string) => {
      const own = records.get(node);
      return own === undefined || !skips(record, own.ballot);
    };
    if (!hasQuorum(configuration, mayAccept)) continue;
    return hasQuorum(configuration, (node) => records.has(node) && mayAccept(node)) ? source : null;
  }
  return null;
}
