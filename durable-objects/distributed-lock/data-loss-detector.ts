/**
 * @module
 * Detects nodes that have lost their data. Such a node has also forgotten the locks of other Redlock clients, and would
 * admit a second holder. Redlock's authors therefore quarantine it for the maximum lease duration ("Distributed Locks
 * with Redis", on crash recovery). Here, its votes to grant a lock are ignored for this service's maximum lease
 * duration.
 *
 * A loss is detected when the node no longer has the space's highest fencing token. Once a majority of nodes has lost
 * its data, there is nothing left to protect, and all votes count again. The space's own leases are safe in any case,
 * because they are stored in the Durable Object.
 */
import { UpstreamError } from "../../shared/kernel/errors.ts";
import type { Clock } from "../../shared/kernel/time.ts";
import { TTL_MS_MAX } from "../../shared/protocols/distributed-lock/limits.ts";
import type { LockNode } from "./lock-node.ts";

export interface DataLossOptions {
  readonly clock: Clock;
  /** Whether the space has never granted a lease, in which case the nodes are not expected to have a fencing token. */
  readonly isNewSpace: boolean;
}

export function withDataLossDetection(
  nodes: readonly LockNode[],
  { clock, isNewSpace }: DataLossOptions,
): readonly LockNode[] {
  /** When each node's quarantine ends. */
  const quarantinedUntilMs = new Map<string, number>();
  const isQuarantined = (id: string) => (quarantinedUntilMs.get(id) ?? 0) > clock();
  const countQuarantined = () => nodes.filter(({ id }) => isQuarantined(id)).length;
  return nodes.map(({ id, runStep }) => {
    let highestStoredFence = isNewSpace ? 0 : 1;
    return {
      id,
      async runStep(step) {
        const expectedFence = highestStoredFence;
        const result = await runStep(step);
        if (result.highest < expectedFence && !isQuarantined(id)) {
          quarantinedUntilMs.set(id, clock() + TTL_MS_MAX);
        }
        const isSet = result.isDone && (step.verb === "acquire" || step.verb === "extend");
        if (isSet) highestStoredFence = Math.max(highestStoredFence, step.fence);
        const isVote = result.isDone && step.verb === "acquire";
        if (isVote && isQuarantined(id) && countQuarantined() <= nodes.length / 2)
          throw dataLossError();
        return result;
      },
    };
  });
}

function dataLossError(): UpstreamError {
  return new UpstreamError({ dependency: "redis", fault: "refused", outcome: "unknown" });
}
