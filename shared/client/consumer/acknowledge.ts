/**
 * @module
 * Acknowledges messages, with as few requests as possible.
 */

import { Refused } from "../problem.ts";
import { type ConsumerGroup, isOk, MessageLost } from "./held-messages.ts";

/** Null when the message is acknowledged, else why it is not. */
export type Acknowledge = (receipt: string) => Promise<Error | null>;

/** What becomes ready while a request is on its way goes together with the next one. */
export function acknowledger({
  request,
  path,
}: Pick<ConsumerGroup, "request" | "path">): Acknowledge {
  /** Of the next request. */
  const ready: string[] = [];
  const send = () =>
    request("POST /line-streams/topics/{topic}/groups/{group}/ack", {
      path,
      body: { receipts: ready.splice(0) },
    });
  let next: ReturnType<typeof send> | undefined;
  return async (receipt) => {
    ready.push(receipt);
    // The first one plans the request, and the others go with it.
    if (ready.length === 1) next = Promise.resolve(next).then(send);
    const answer = await next;
    if (answer?.error) return new Refused(answer.error);
    return isOk(answer?.data, receipt) ? null : new MessageLost();
  };
}
