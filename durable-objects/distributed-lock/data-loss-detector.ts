/**
 * @module
 * Finds nodes that have lost their data. Such a node has also forgotten the locks of other Redlock clients, and would
 * let a second holder in. Redlock's authors therefore quarantine it for as long as a lease can last ("Distributed Locks
 * with Redis", on crash recovery). Here, its vote that a lock is free does not count for the longest lease of this
 * service.
 *
 * A loss is noticed because the node no longer knows the highest fencing token of the space. Once most nodes have
 * lost their data, there is nothing left to protect, and all votes count again. Leases of this space are safe in any
 * case: they are in its rows.
 */
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { Clock } from "../../shared/kernel/time.ts";
import { TTL_MS_MAX } from "../../shared/protocols/distributed-lock/limits.ts";
import type { LockNode } from "./lock-node.ts";

export interface TrustParts {
  readonly clock: Clock;
  /** The space has had no lease yet, so the nodes need not know it. */
  readonly isNewSpace: boolean;
}

export function trustedNodes(
  nodes: readonly LockNode[],
  { clock, isNewSpace }: TrustParts,
): readonly LockNode[] {
  /** By node: until when its vote does not count. */
  const doubtedUntilMs = new Map<string, number>();
  const isDoubted = (id: string) => (doubtedUntilMs.get(id) ?? 0) > clock();
  const countDoubted = () => nodes.filter(({ id }) => isDoubted(id)).length;
  return nodes.map(({ id, ask }) => {
    let known = isNewSpace ? 0 : 1;
    return {
      id,
      async ask(step, endsAtMs) {
        const expected = known;
        const stepped = await ask(step, endsAtMs);
        if (stepped.highest < expected && !isDoubted(id)) {
          doubtedUntilMs.set(id, clock() + TTL_MS_MAX);
        }
        const isSet = stepped.isDone && (step.verb === "take" || step.verb === "keep");
        if (isSet) known = Math.max(known, step.fence);
        const isVote = stepped.isDone && step.verb === "take";
        if (isVote && isDoubted(id) && countDoubted() <= nodes.length / 2) throw dataLost();
        return stepped;
      },
    };
  });
}

function dataLost(): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "refused", outcome: "unknown" });
}
