/**
 * @module
 * Removes tombstones and expired values. A tombstone is a record without content. It is retained for a while, so that a
 * deleted key is not mistaken for a write that the node has missed.
 *
 * A tombstone can be removed once every node holds either that tombstone or nothing, because then nothing else can have
 * been chosen. On removal, a node raises its *floor*, the ballot up to which it accepts nothing for an absent record,
 * so that no late call resurrects an old value. Nodes that hold nothing raise their floor first.
 *
 * An expired value is first replaced by a tombstone (`expiry.ts`), which the next collection removes.
 *
 * Tombstones with fencing tokens are retained a day longer (`write-conditions.ts`), because the nodes record a later
 * deletion time for them.
 */
import { attemptRead } from "../../kernel/attempts.ts";
import type { Node } from "./node-interface.ts";
import { readMany } from "./read-many.ts";
import type { MaintenanceQuorum } from "./recover-node.ts";
import { propagateRecord, reproposeRecord } from "./repair.ts";

/**
 * Minimum age of a tombstone that is removed. Longer than any call can be delayed, or retried with the same
 * Idempotency-Key.
 */
const TOMBSTONE_AGE_MS_MIN = 90_000;
/**
 * Delay from the first deletion until tombstones are collected. A collection costs commands on all nodes, so tombstones
 * are removed in large batches.
 */
export const COLLECTION_DELAY_MS = 10 * 60_000;
const BATCH_SIZE = 100;

export interface CollectionResult {
  /** Time until the next tombstones can be removed, or null if none are left. */
  readonly nextInMs: number | null;
}

/**
 * Removes one batch of tombstones and expired values.
 * @throws UpstreamError if a node does not respond, because all three must agree
 */
export async function collectTombstones(
  quorum: MaintenanceQuorum,
  olderThanMs = TOMBSTONE_AGE_MS_MIN,
): Promise<CollectionResult> {
  const { attempts, voters } = quorum;
  const nowMs = attempts.clock();
  const listings = await Promise.all(
    voters.map((node) =>
      attemptRead(attempts, () => node.deleted(nowMs - olderThanMs, BATCH_SIZE)),
    ),
  );
  const names = [...new Set(listings.flatMap((listed) => listed.names))];
  const expired = [...new Set(listings.flatMap((listed) => listed.expired))];
  const areGone = names.length === 0 ? [] : await collectAll(quorum, names);
  const expiredOnly = expired.filter((name) => !names.includes(name));
  // Reading an expired value replaces it with a tombstone.
  await readMany(quorum, { names: expiredOnly, valueBytes: 0 });
  const remaining = [...names.filter((_, at) => areGone[at] !== true), ...expired];
  if (remaining.length > 0) {
    // Repair the indexes on every node, because a name that stays in any node's index would be returned on every pass.
    await Promise.all(voters.map((node) => attemptRead(attempts, () => node.relist(remaining))));
  }
  const nextAtMs = listings.flatMap(({ nextAtMs }) => (nextAtMs === null ? [] : [nextAtMs]));
  // Retry after the same delay for tombstones that could not be removed, and for those that just replaced expired
  // values.
  if (remaining.length > 0) nextAtMs.push(nowMs);
  if (nextAtMs.length === 0) return { nextInMs: null };
  return { nextInMs: Math.max(0, Math.min(...nextAtMs) + olderThanMs - attempts.clock()) };
}

async function collectAll(quorum: MaintenanceQuorum, names: readonly string[]): Promise<boolean[]> {
  const ballots = await Promise.all(
    quorum.voters.map((node) => attemptRead(quorum.attempts, () => node.ballots(names))),
  );
  return await Promise.all(
    names.map((name, at) => {
      const ballotByNode = new Map(
        quorum.voters.map((node, nodeIndex) => [node, ballots[nodeIndex]?.[at] ?? ""]),
      );
      return collectOne(quorum, name, ballotByNode);
    }),
  );
}

/** Removes one tombstone. Returns whether it is gone from every node. */
async function collectOne(
  quorum: MaintenanceQuorum,
  name: string,
  ballotByNode: ReadonlyMap<Node, string>,
): Promise<boolean> {
  const { attempts, voters } = quorum;
  const holders = voters.filter((node) => ballotByNode.get(node) !== "");
  const [ballot = "", conflictingBallot] = new Set(holders.map((node) => ballotByNode.get(node)));
  if (conflictingBallot !== undefined) {
    await propagateRecord(quorum, name);
    return false;
  }
  const nonHolders = voters.filter((node) => !holders.includes(node));
  for (const node of [...nonHolders, ...holders]) {
    if (await attemptRead(attempts, () => node.collect(name, ballot))) continue;
    await reproposeRecord(quorum, name, { withContent: false });
    return false;
  }
  return true;
}
