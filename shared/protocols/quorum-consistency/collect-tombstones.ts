/**
 * @module
 * Removes what is left of deleted records, and values that have expired. A deletion is a record without content, and stays
 * for a while so that no node takes the key for one that it has missed.
 *
 * It may go when every node holds the same deletion or nothing: then nothing else can have been chosen. With the
 * removal a node raises its *floor*: for an absent record it accepts no ballot up to there, so no late call brings an
 * old value back. Nodes that hold nothing raise their floor first.
 *
 * A value that has expired is first replaced by a deletion (`expiry.ts`), and that is removed the next time.
 *
 * Records that know fencing tokens stay a day longer (`write-conditions.ts`): nodes note a later time of deletion for them.
 */
import { attemptRead } from "../../kernel/attempts.ts";
import type { Node } from "./node-interface.ts";
import { readMany } from "./read-many.ts";
import type { KeepingQuorum } from "./recover-node.ts";
import { renew, spread } from "./repair.ts";

/** Longer than any call can be delayed, and than its caller may repeat it with the same Idempotency-Key. */
const DELETED_MS = 90_000;
/** When to remove deletions, counted from the first one. It costs commands on all nodes, so many are removed together. */
export const COLLECT_AFTER_MS = 10 * 60_000;
const AT_ONCE = 100;

export interface Collected {
  /** When the next deletions can be removed; null when none is left. */
  readonly nextInMs: number | null;
}

/** @throws UpstreamError when a node does not answer, as all three must agree */
export async function collect(quorum: KeepingQuorum, olderThanMs = DELETED_MS): Promise<Collected> {
  const { attempts, voters } = quorum;
  const nowMs = attempts.clock();
  const found = await Promise.all(
    voters.map((node) => attemptRead(attempts, () => node.deleted(nowMs - olderThanMs, AT_ONCE))),
  );
  const names = [...new Set(found.flatMap((ofNode) => ofNode.names))];
  const expired = [...new Set(found.flatMap((ofNode) => ofNode.expired))];
  const areGone = names.length === 0 ? [] : await collectAll(quorum, names);
  const others = expired.filter((name) => !names.includes(name));
  // A read deletes what has expired.
  await readMany(quorum, { names: others, valueBytes: 0 });
  const left = [...names.filter((_, at) => areGone[at] !== true), ...expired];
  if (left.length > 0) {
    // On every node: a name that stays in a list of one of them would be returned again on every pass.
    await Promise.all(voters.map((node) => attemptRead(attempts, () => node.relist(left))));
  }
  const nextAtMs = found.flatMap(({ nextAtMs }) => (nextAtMs === null ? [] : [nextAtMs]));
  // What could not be removed is tried again after the same time. So are the deletions of expired values.
  if (left.length > 0) nextAtMs.push(nowMs);
  if (nextAtMs.length === 0) return { nextInMs: null };
  return { nextInMs: Math.max(0, Math.min(...nextAtMs) + olderThanMs - attempts.clock()) };
}

async function collectAll(quorum: KeepingQuorum, names: readonly string[]): Promise<boolean[]> {
  const ballots = await Promise.all(
    quorum.voters.map((node) => attemptRead(quorum.attempts, () => node.ballots(names))),
  );
  return await Promise.all(
    names.map((name, at) => {
      const held = new Map(quorum.voters.map((node, of) => [node, ballots[of]?.[at] ?? ""]));
      return collectOne(quorum, name, held);
    }),
  );
}

/** Whether the record is gone from every node. */
async function collectOne(
  quorum: KeepingQuorum,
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
