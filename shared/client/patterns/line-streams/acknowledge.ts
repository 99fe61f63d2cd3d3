/**
 * @module
 * Acknowledges messages, with as few requests as possible.
 */

import { endOfTick } from "../../../kernel/batching/tick.ts";
import { Refused } from "../../problem.ts";
import { MessageLost } from "./held-messages.ts";
import { isOk, type MessageSource } from "./message-source.ts";

/** Resolves to null if the message was acknowledged, or else to the error. */
export type Acknowledge = (receipt: string) => Promise<Error | null>;

/** Receipts that become ready in one tick, or while a request is in flight, share the next request. */
export function acknowledger(ack: MessageSource["ack"]): Acknowledge {
  /** The receipts for the next request. */
  const pendingReceipts: string[] = [];
  const send = () => ack(pendingReceipts.splice(0));
  let nextRequest: ReturnType<typeof send> | undefined;
  return async (receipt) => {
    pendingReceipts.push(receipt);
    // The first receipt schedules the request, and later ones join it.
    if (pendingReceipts.length === 1)
      nextRequest = Promise.resolve(nextRequest).then(endOfTick).then(send);
    const result = await nextRequest;
    if (result?.error) return new Refused(result.error);
    return isOk(result?.data, receipt) ? null : new MessageLost();
  };
}
