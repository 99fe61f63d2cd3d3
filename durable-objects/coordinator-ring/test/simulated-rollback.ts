/**
 * @module
 * The fault of a provider's failover: a node returns to an earlier state.
 */
import { compareBallots } from "../../../shared/protocols/coordinator-ring/ballot.ts";
import type { RingRecord } from "../../../shared/protocols/coordinator-ring/node-interface.ts";
import type { NodeModel } from "../../../shared/protocols/coordinator-ring/test/node-model.ts";

/** A read that has not returned yet. */
export interface RunningRead {
  /** Its key, as an `indexMember`. */
  readonly member: string;
  /** The record that each node had when the read first reached it. */
  readonly seen: Map<NodeModel, RingRecord | undefined>;
}

/**
 * Saves a node's state of a partition. The returned function restores it if that undoes at least one write, no election,
 * and only writes that all the `others` hold. It returns whether it did.
 *
 * A follower does not count as holding a write while a read that reached it too early is still running. After the
 * rollback, that read could find the old record on a majority, and nothing in their replies would show the loss.
 */
export function saveState(
  node: NodeModel,
  partition: number,
): (others: readonly NodeModel[], reads: readonly RunningRead[]) => boolean {
  const recordsOn = (model: NodeModel) =>
    model.records.get(partition) ?? new Map<string, RingRecord>();
  const state = node.partitions.get(partition);
  const saved = { state: state && { ...state }, records: new Map(recordsOn(node)) };
  return (others, reads) => {
    // A node that has lost or dropped the partition has a new state object.
    if (saved.state === undefined || node.partitions.get(partition) !== state) return false;
    if (state?.promised !== saved.state.promised || state.text !== saved.state.text) return false;
    const undone = [...recordsOn(node)].filter(([member, record]) => {
      return saved.records.get(member) !== record;
    });
    const isHeld = undone.every(([member, record]) =>
      others.every((other) => holds(recordsOn(other).get(member), record)),
    );
    const isMissed = undone.some(([member, record]) =>
      reads.some(
        (read) =>
          read.member === member &&
          others.some((other) => read.seen.has(other) && !holds(read.seen.get(other), record)),
      ),
    );
    if (undone.length === 0 || !isHeld || isMissed) return false;
    Object.assign(state, saved.state);
    node.records.set(partition, saved.records);
    return true;
  };
}

/** A rejected write changes `ops` but not the ballot, so both must match. */
function holds(own: RingRecord | undefined, record: RingRecord): boolean {
  return own?.ops === record.ops && compareBallots(own.ballot, record.ballot) === 0;
}
