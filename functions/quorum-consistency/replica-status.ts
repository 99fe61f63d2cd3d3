/**
 * @module
 * Reports the nodes' state to operators.
 */
import { orNull } from "../../shared/kernel/errors.ts";
import { toVisibleRecord } from "../../shared/protocols/quorum-consistency/read.ts";
import { versionOf } from "../../shared/protocols/quorum-consistency/record.ts";
import type { MaintenanceQuorum } from "../../shared/protocols/quorum-consistency/recover-node.ts";

/** Reads which version of a record each node holds. */
export async function readReplicas({ voters }: MaintenanceQuorum, name: string) {
  const replies = await Promise.all(voters.map((voter) => orNull(() => voter.read(name))));
  const newest = replies.reduce(
    (ballot, reply) => (reply?.kind === "holds" && reply.ballot > ballot ? reply.ballot : ballot),
    "",
  );
  return voters.map(({ id: node }, at) => {
    const reply = replies[at] ?? null;
    if (reply === null) return { node, state: "unreachable" as const, version: null };
    if (reply.kind !== "holds") return { node, state: "recovering" as const, version: null };
    const state = reply.ballot === newest ? ("ok" as const) : ("behind" as const);
    return { node, state, version: versionOf(toVisibleRecord(reply).record) };
  });
}

/**
 * Counts the writes that each node has missed, from the hints on the other two nodes. Hints on an unresponsive node are
 * not counted.
 */
export async function countHints({ voters }: MaintenanceQuorum) {
  return await Promise.all(
    voters.map(async ({ id: node }) => {
      const holders = voters.filter(({ id }) => id !== node);
      const replies = await Promise.all(holders.map((holder) => orNull(() => holder.hints(node))));
      const hints = replies.flatMap((reply) => (reply === null ? [] : [reply]));
      const oldest = hints.flatMap(({ oldestAtMs }) => (oldestAtMs === null ? [] : [oldestAtMs]));
      return {
        node,
        pending: hints.reduce((sum, { pending }) => sum + pending, 0),
        oldestAt: oldest.length === 0 ? null : Math.min(...oldest),
        overflowed: hints.some(({ isOverflowed }) => isOverflowed),
      };
    }),
  );
}
