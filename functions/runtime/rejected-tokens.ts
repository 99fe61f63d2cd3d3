/**
 * @module
 * Distinguishes a wrong token or an exhausted quota in `REDIS_NODES` from an outage. The ring and the quorum only see
 * that a node does not vote.
 */
import { storeNodes } from "../../shared/config/databases.ts";
import type { Deadline } from "../../shared/kernel/deadline.ts";
import type { Isolate } from "./isolate-state.ts";

/** A key has three replicas, so two that reject all commands leave no majority. */
const FATAL_REJECTION_COUNT = 2;

export interface RejectedTokens {
  /** The ids of the nodes whose latest response rejected the token. */
  readonly nodes: readonly string[];
  /** Whether so many nodes reject their token that no retry can succeed. */
  readonly isFatal: boolean;
}

export function rejectedTokens({ config, redisByName }: Isolate): RejectedTokens {
  const nodes = (storeNodes(config) ?? [])
    .filter(({ database }) => redisByName.get(database)?.rejectsToken())
    .map(({ id }) => id);
  return { nodes, isFatal: nodes.length >= FATAL_REJECTION_COUNT };
}

/** Whether so many nodes are over their quota or rate-limited that no retry can succeed. */
export function isMajorityUsedUp({ config, redisByName }: Isolate): boolean {
  const nodes = storeNodes(config) ?? [];
  const usedUp = nodes.filter(({ database }) => redisByName.get(database)?.isUsedUp());
  return usedUp.length >= FATAL_REJECTION_COUNT;
}

/** Whether a majority of the voters was already known to be down when the call began. */
export function isMajorityDown({ config, redisByName }: Isolate, call: Deadline): boolean {
  const voters = (storeNodes(config) ?? []).filter(({ role }) => role === "voter");
  const down = voters.filter(({ database }) => redisByName.get(database)?.outage.isDownFor(call));
  return down.length >= FATAL_REJECTION_COUNT;
}
