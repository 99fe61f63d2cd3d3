/** @module How Redis recognizes the retry of a send: by its idempotency key, or by the turn of a store's lane. */

import {
  CALLER_RESULT_TTL_MS,
  createOperation,
  type Operation,
} from "../../shared/kernel/idempotency.ts";
import { fingerprintMessages, type NewMessage } from "./delayed-retry.ts";

/** The scope of a send's idempotency key. */
export const IDEMPOTENCY_SCOPE = "messages";
/** Begins the ID under which a lane's latest result is stored. No idempotency key leads to such an ID. */
export const LANE_ID_PREFIX = "outbox-";

/** Identifies a send of a store's outbox, which starts a lane's next send only once it knows the outcome of this one. */
export interface LaneTurn {
  readonly laneId: string;
  readonly turn: number;
  /** The same for every retry of these messages. It must not contain spaces. */
  readonly idempotencyKey: string;
}

export function operationOf(
  nonce: string,
  identity: string | LaneTurn | null,
  messages: readonly NewMessage[],
): Operation {
  if (identity === null || typeof identity === "string") {
    const caller =
      identity === null ? null : { idempotencyKey: identity, scope: IDEMPOTENCY_SCOPE };
    return createOperation(nonce, caller, () => fingerprintMessages(messages));
  }
  return {
    id: LANE_ID_PREFIX + identity.laneId,
    fingerprint: identity.idempotencyKey,
    nonce: `turn:${identity.turn}:${nonce}`,
    resultTtlMs: CALLER_RESULT_TTL_MS,
  };
}
