/**
 * @module
 * Works on the messages of a consumer group of line-streams.
 */

import { PARALLEL_MAX, RETRY_MS } from "../limits.ts";
import { newId } from "../new-id.ts";
import type { ConsumerGroup } from "./held-messages.ts";
import { Consumer, type Message, untilAnswered, type Work } from "./poll-loop.ts";

export interface ConsumeOptions {
  readonly topic: string;
  readonly group: string;
  /** How many messages it has at the same time, from 1 to 100. Default: 1. */
  readonly parallel?: number | undefined;
  /** A name that no other consumer has. Default: a new one, which is removed at the end. */
  readonly consumer?: string | undefined;
  /** When a message that failed is delivered again. The time doubles with each delivery, up to 1 h. Default: 1 s. */
  readonly retryMs?: number | undefined;
  /** Abort it to stop: it takes no more messages, and finishes those that it has. */
  readonly signal?: AbortSignal | undefined;
  /** Is told what `work` throws, and each `Refused` call that it survives. What it throws ends `consume`. Default: `console.error`. */
  readonly onError?: ((error: unknown, message?: Message) => void) | undefined;
}

/** @deprecated Use `ConsumeOptions`. */
export type ConsumeWish = ConsumeOptions;

/**
 * Works on messages until `params.signal` is aborted. A message is acknowledged when `work` returns. If `work` throws, it is
 * delivered again after a pause, or becomes a dead letter after the group's `maxDeliveries`.
 *
 * - An ordered group gives each partition's messages to `work` one after the other, the others side by side.
 * - The time of a message is extended while `work` runs. The signal that `work` gets is aborted when somebody else may have
 *   the message all the same: after a long pause of this process, or of the network.
 *
 * @throws Refused when no message will ever come: there is no such group, the key is wrong, …
 */
export async function consume(
  service: Pick<ConsumerGroup, "request" | "clock" | "heartbeatThread">,
  params: ConsumeOptions,
  work: Work,
): Promise<void> {
  const {
    topic,
    group,
    signal,
    parallel = 1,
    retryMs = RETRY_MS,
    onError = console.error,
  } = params;
  if (!(parallel >= 1 && parallel <= PARALLEL_MAX)) {
    throw new Error(`parallel must be between 1 and ${PARALLEL_MAX}. It is ${parallel}.`);
  }
  const path = { topic, group };
  const read = () =>
    service.request("GET /line-streams/topics/{topic}/groups/{group}", { path, signal });
  const known = await untilAnswered(read, onError, signal);
  if (!known) return;
  const options = {
    consumer: params.consumer ?? newId(),
    leaves: params.consumer === undefined,
    isOrdered: known.ordered,
    parallel,
    retryMs,
    onError,
    work,
  };
  await new Consumer({ ...service, path, visibilityMs: known.visibilityMs }, options).run(signal);
}
