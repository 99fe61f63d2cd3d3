import type { Node } from "../node-interface.ts";
import {
  beginRecovery,
  continueRecovery,
  type MaintenanceQuorum,
  type Recovery,
} from "../recover-node.ts";

/** What a keeper has stored, so that the next one can continue. */
export interface SavedRecovery {
  recovery: Recovery | null;
}

/** Runs all steps of a recovery. */
export async function recover(
  quorum: MaintenanceQuorum,
  lost: Node,
  nonce: string,
  notes: SavedRecovery = { recovery: null },
): Promise<void> {
  let step = notes.recovery ?? (await beginRecovery(quorum, lost, nonce));
  while (typeof step !== "string") {
    notes.recovery = step;
    step = await continueRecovery(quorum, step);
  }
  notes.recovery = null;
}
