/**
 * @module
 * A `MessageSource` that calls the service's endpoints, over HTTP or in process.
 */

import type { Service } from "../../call/call.ts";
import type { TypedCall } from "../../call/call-types.ts";
import { retryUntilResponse } from "../../call/retry-until-response.ts";
import { POLL_WAIT_MS } from "../../limits.ts";
import type { HeartbeatThread } from "../../platform/heartbeat-thread.ts";
import { newId } from "../../platform/new-id.ts";
import { random, wallClock } from "../../platform/platform.ts";
import { Refused } from "../../problem.ts";
import { deadLetterNotice, toFailure } from "./failure.ts";
import type { Message, MessageSource } from "./message-source.ts";
import { redeliveryDelayMs, requestedDelayMs } from "./retry-delay.ts";
import { sendWhileReserved } from "./settle-retries.ts";

export interface ConsumerService extends Pick<Service, "clock" | "perform" | "tenant"> {
  readonly request: TypedCall;
  readonly heartbeatThread?: HeartbeatThread | undefined;
}

interface ConsumerGroup {
  readonly path: { readonly topic: string; readonly group: string };
  readonly visibilityMs: number;
}

interface SourceOptions extends ConsumerGroup {
  /** `path` with the names as they are stored. `request` escapes names by itself, but the heartbeat thread does not. */
  readonly storedPath: ConsumerGroup["path"];
  /** A consumer without a name gets a new one, and leaves the group when it stops. */
  readonly consumer: string | undefined;
  readonly retryMs: number;
  readonly maxDeliveries: number;
  readonly onError: (error: unknown, message?: Message) => void;
}

const EXTEND = "POST /line-streams/topics/{topic}/groups/{group}/extend";

/** The calls that need only receipts, whoever has fetched their messages. */
export function receiptCalls(
  request: TypedCall,
  { path, visibilityMs }: ConsumerGroup,
): Pick<MessageSource, "ack" | "extend"> {
  return {
    ack: (receipts) =>
      request("POST /line-streams/topics/{topic}/groups/{group}/ack", { path, body: { receipts } }),
    extend: (receipts, limits) =>
      request(EXTEND, { path, body: { receipts, visibilityMs }, ...limits }),
  };
}

export function serviceSource(
  { request, clock, perform, tenant, heartbeatThread }: ConsumerService,
  options: SourceOptions,
): MessageSource {
  const { path, storedPath, visibilityMs, onError } = options;
  const consumer = options.consumer ?? newId();
  // The name cannot identify the consumer to the thread, because consumers of two groups may share one.
  const heartbeatId = newId();
  const leave = (hasSettledAll: boolean) =>
    request("DELETE /line-streams/topics/{topic}/groups/{group}/consumers/{consumer}", {
      path: { ...path, consumer },
      query: { settled: `${hasSettledAll}` },
    });
  return {
    ...receiptCalls(request, options),
    ...(options.consumer === undefined && { leave }),
    async poll(max, { signal, stopSignal }) {
      const input = { path, body: { consumer, max, waitMs: POLL_WAIT_MS }, signal };
      const send = () => request("POST /line-streams/topics/{topic}/groups/{group}/poll", input);
      return (await retryUntilResponse(send, onError, stopSignal))?.messages ?? [];
    },
    async nack(message, thrown, stopSignal) {
      onError(thrown, message);
      const backoffMs = redeliveryDelayMs(thrown, message, options, random);
      const delayMs = Math.max(backoffMs, requestedDelayMs(thrown, wallClock(), random));
      const input = { path, body: { receipts: [message.receipt], delayMs, ...toFailure(thrown) } };
      const nack = () => request("POST /line-streams/topics/{topic}/groups/{group}/nack", input);
      const { data, error } = await sendWhileReserved(nack, { clock, visibilityMs }, stopSignal);
      // A remote service logs this too, but the program does not see its log.
      if (!perform && data?.results[0]?.dead)
        console.warn(deadLetterNotice({ ...path, tenant }, message.id));
      return error ? new Refused(error) : null;
    },
    extendInBackground(receipts) {
      const input = { path: storedPath, body: { receipts, visibilityMs } };
      heartbeatThread?.(heartbeatId, receipts.length && visibilityMs, EXTEND, input);
    },
  };
}
