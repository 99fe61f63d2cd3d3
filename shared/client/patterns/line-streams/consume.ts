/**
 * @module
 * Processes the messages of a line-streams consumer group.
 */

import { tenantNote } from "../../../kernel/tenant-names.ts";
import { TIMEOUT_MS_MAX } from "../../../protocols/line-streams/limits.ts";
import { retryUntilResponse } from "../../call/retry-until-response.ts";
import { PARALLEL_MAX, RETRY_MS } from "../../limits.ts";
import { badOption } from "../../methods/unknown-options.ts";
import { groupLabel, isFinal, logFailedMessage, toFailure } from "./failure.ts";
import type { Message } from "./message-source.ts";
import { Consumer, type Work } from "./poll-loop.ts";
import { type ConsumerService, serviceSource } from "./service-source.ts";
import { Watchdog } from "./watchdog.ts";

export interface ConsumeOptions {
  /** The topic's name. */
  readonly topic: string;
  /** The consumer group's name. */
  readonly group: string;
  /** How many messages are processed at the same time, from 1 to 100. In an ordered group, one per partition. Default: 1. */
  readonly parallel?: number | undefined;
  /** A name that no other consumer of the group has. Default: a new one, which is removed at the end. */
  readonly consumer?: string | undefined;
  /** The delay before a failed message is redelivered. It doubles with each delivery, is multiplied by a random 1 to 2, stops at 1 h, and is longer in an outage. Default: 1 s. */
  readonly retryMs?: number | undefined;
  /** After this long, the signal of `work` is aborted and the delivery counts as failed. At most a day. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Abort it to stop: the consumer takes no more messages, and finishes those that it has. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Receives what `work` throws, and each failed request that the consumer survives. If it throws, `consume` ends.
   * Default: logs a warning, or an error if there will be no retry, with the message's ID but not its payload or key.
   */
  readonly onError?: ((error: unknown, message?: Message) => void) | undefined;
}

/**
 * Processes messages until `params.signal` is aborted. A message is acknowledged when `work` returns. If `work` throws or
 * returns a failure (`run-to-end.ts`), it is redelivered after a delay, or becomes a dead letter after the group's `maxDeliveries` or a `PermanentError`.
 *
 * - An ordered group passes each partition's messages to `work` in sequence, and different partitions concurrently.
 * - A message's visibility timeout is extended while `work` runs. The signal of `work` is aborted after `timeoutMs`, and if
 *   another consumer may have the message anyway: after a long pause of this process or of the network.
 *
 * @throws KvError if an option is invalid
 * @throws Refused if no message can ever arrive: the group does not exist, the API key is wrong, …
 */
export async function consume(
  service: ConsumerService,
  params: ConsumeOptions,
  work: Work,
): Promise<void> {
  const { topic, group, signal, parallel = 1, retryMs = RETRY_MS, timeoutMs, onError } = params;
  if (!(parallel >= 1 && parallel <= PARALLEL_MAX)) {
    throw badOption(`parallel must be between 1 and ${PARALLEL_MAX}. It is ${parallel}.`);
  }
  if (timeoutMs !== undefined && !(timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX)) {
    throw badOption(`timeoutMs must be between 1 and ${TIMEOUT_MS_MAX}. It is ${timeoutMs}.`);
  }
  const path = { topic, group };
  const read = () =>
    service.request("GET /line-streams/topics/{topic}/groups/{group}", { path, signal });
  const { clock, tenant } = service;
  const logged = { ...path, tenant };
  const prefix = tenantNote(tenant) === "" ? [] : [`${groupLabel(logged)}:`];
  const warn = (error: unknown) => console.warn(...prefix, error);
  const groupInfo = await retryUntilResponse(read, onError ?? warn, signal);
  if (!groupInfo) return;
  const { visibilityMs, maxDeliveries } = groupInfo;
  const watchdog = new Watchdog({ ...logged, timeoutMs, stalledMs: visibilityMs, clock });
  const logFailure = (error: unknown, message?: Message) => {
    if (message === undefined) return warn(error);
    const willRetry = !isFinal(toFailure(error), message, maxDeliveries);
    logFailedMessage(logged, message.id, error, { willRetry });
  };
  const source = serviceSource(service, {
    path,
    storedPath: { topic: groupInfo.topic, group: groupInfo.group },
    consumer: params.consumer,
    visibilityMs,
    retryMs,
    maxDeliveries,
    onError: onError ?? logFailure,
  });
  await new Consumer(source, {
    clock,
    visibilityMs,
    isOrdered: groupInfo.ordered,
    parallel,
    onError: onError ?? logFailure,
    work: (message, lostSignal) => watchdog.run((signal) => work(message, signal), lostSignal),
  }).run(signal);
}
