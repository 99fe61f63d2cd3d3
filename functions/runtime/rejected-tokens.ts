/**
 * @module
 * Distinguishes a wrong token in `REDIS_NODES` from an outage. The ring and the quorum only see that a node does not
 * vote.
 */
import { storeNodes } from "../../shared/config/databases.ts";
import type { Isolate } from "./isolate-state.ts";

/** A key has three replicas, so two that reject their tokens leave no majority. */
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
