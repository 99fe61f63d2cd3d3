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
import { renew, spread } from "./repair.ts";

/**
 * Minimum age of a tombstone that is removed. Longer than any call can be delayed, or retried with the same
 * Idempotency-Key.
 */
const DELETED_MS = 90_000;
/**
 * Delay from the first deletion until tombstones are collected. A collection costs commands on all nodes, so tombstones
 * are removed in large batches.
 */
export const COLLECT_AFTER_MS = 10 * 60_000;
const AT_ONCE = 100;

export interface Collected {
  /** Time until the next tombstones can be removed, or null if none are left. */
  readonly nextInMs: number | null;
}

/**
 * Removes one batch of tombstones and expired values.
 * @throws UpstreamError if a node does not respond, because all three must agree
 */
export async function collect(
  quorum: MaintenanceQuorum,
  olderThanMs = DELETED_MS,
): Promise<Collected> {
  const { attempts, voters } = quorum;
  const nowMs = attempts.clock();
  const found = await Promise.all(
    voters.map((node) => attemptRead(attempts, () => node.deleted(nowMs - olderThanMs, AT_ONCE))),
  );
  const names = [...new Set(found.flatMap((listed) => listed.names))];
  const expired = [...new Set(found.flatMap((listed) => listed.expired))];
  const areGone = names.length === 0 ? [] : await collectAll(quorum, names);
  const others = expired.filter((name) => !names.includes(name));
  // Reading an expired value replaces it with a tombstone.
  await readMany(quorum, { names: others, valueBytes: 0 });
  const left = [...names.filter((_, at) => areGone[at] !== true), ...expired];
  if (left.length > 0) {
    // Repair the indexes on every node, because a name that stays in any node's index would be returned on every pass.
    await Promise.all(voters.map((node) => attemptRead(attempts, () => node.relist(left))));
  }
  const nextAtMs = found.flatMap(({ nextAtMs }) => (nextAtMs === null ? [] : [nextAtMs]));
  // Retry after the same delay for tombstones that could not be removed, and for those that just replaced expired
  // values.
  if (left.length > 0) nextAtMs.push(nowMs);
  if (nextAtMs.length === 0) return { nextInMs: null };
  return { nextInMs: Math.max(0, Math.min(...nextAtMs) + olderThanMs - attempts.clock()) };
}

async function collectAll(quorum: MaintenanceQuorum, names: readonly string[]): Promise<boolean[]> {
  const ballots = await Promise.all(
    quorum.voters.map((node) => attemptRead(quorum.attempts, () => node.ballots(names))),
  );
  return await Promise.all(
    names.map((name, at) => {
      const held = new Map(
        quorum.voters.map((node, nodeIndex) => [node, ballots[nodeIndex]?.[at] ?? ""]),
      );
      return collectOne(quorum, name, held);
    }),
  );
}

/** Removes one tombstone. Returns whether it is gone from every node. */
async function collectOne(
  quorum: MaintenanceQuorum,
  name: string,
  held: ReadonlyMap<Node, string>,
): Promise<boolean> {
  const { attempts, voters } = quorum;
  const holders = voters.filter((node) => held.get(node) !== "");
  const [ballot = "", other] = new Set(holders.map((node) => held.get(node)));
  if (other !== undefined) {
    await spread(quorum, name);
    return false;
  }
  const without = voters.filter((node) => !holders.includes(node));
  for (const node of [...without, ...holders]) {
    if (await attemptRead(attempts, () => node.collect(name, ballot))) continue;
    await renew(quorum, name, { withContent: false });
    return false;
  }
  return true;
}
