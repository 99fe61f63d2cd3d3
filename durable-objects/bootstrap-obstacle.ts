/** @module Says why the ring or the quorum cannot be bootstrapped now. */
import { explainFailures, type Failures } from "../shared/redis/explain-failure.ts";

/** Both patterns keep each key on three nodes. */
const VOTERS_MIN = 3;

/** Returns what the operator must fix, or null if nothing is in the way. */
export function findBootstrapObstacle(voterCount: number, failures: Failures): string | null {
  if (voterCount < VOTERS_MIN)
    return "A bootstrap needs three voters in REDIS_NODES. Add an empty database for each missing one.";
  if (failures.size === 0) return null;
  return `${explainFailures(failures)} A bootstrap needs every node. Fix those, or give them new, empty databases in REDIS_NODES.`;
}
