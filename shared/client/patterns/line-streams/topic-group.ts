/**
 * @module
 * `topic.group`: a consumer group, and its dead letters.
 */

import type { Service } from "../../call/call.ts";
import type { CallOptions } from "../../call/call-types.ts";
import type { Definition } from "../../methods/ensure-definition.ts";
import { type Dispatch, dispatcher, invoker, requester } from "../../methods/invoke.ts";
import type { JsonOf } from "../../methods/json-of.ts";
import {
  type IdempotentOptions,
  isEmptyList,
  roundDurations,
  splitOptions,
} from "../../methods/options.ts";
import { type PageOptions, type Pages, paginate } from "../../methods/pages.ts";
import { withChecks } from "../../methods/signature.ts";
import { type ConsumeOptions, consume } from "./consume.ts";
import {
  GROUP,
  type InFlightMessage,
  type ListedMessage,
  listMessages,
  type MessageListOptions,
  type MessagePage,
  requirePayloads,
} from "./list-messages.ts";
import type { Message } from "./message-source.ts";
import type { Work } from "./poll-loop.ts";
import { GROUP_SIGNATURES } from "./signatures.ts";
import { groupDispatcher } from "./topic-definition.ts";

export interface Group<Payload = unknown> {
  /**
   * Processes messages until `signal` is aborted. A message is acknowledged when `work` returns, and redelivered if it throws or returns a failure.
   * Throw a `PermanentError` to make it a dead letter at once, or a `RetryAfterError` to choose the delay. To save a round
   * trip, the consumer polls for the next message while it acknowledges the previous one, unless the group is ordered.
   *
   * An ordered group processes up to `parallel` partitions at a time, and a slow partition occupies one slot however long its
   * backlog is. After the abort, the consumer finishes at most `parallel` messages, or that many per busy partition of an ordered
   * group. Other consumers get the rest at once. A warning is logged when every running call has exceeded `visibilityMs`.
   *
   * Messages are extended while `work` runs. If it blocks the event loop, the client warns once, and in Node, Bun
   * and Deno a thread keeps extending them for up to 10 minutes. Browsers, Workers and clients with the `fetch` option have no
   * such thread: choose a `visibilityMs` longer than the computation.
   *
   * @example
   * await mails.consume(({ payload }) => sendMail(payload), {
   *   parallel: 10,
   *   timeoutMs: 60_000,
   *   signal,
   * });
   */
  consume(
    work: (message: Message & { payload: JsonOf<Payload> }, signal: AbortSignal) => unknown,
    options?: GroupConsumeOptions,
  ): Promise<void>;
  /**
   * Lists the messages that used up `maxDeliveries` or failed permanently. They are copies, so the topic's retention does not
   * delete them. If the Worker declares the group, the list is empty before the first message.
   *
   * @example
   * for await (const { id, lastError } of mails.deadLetters()) console.log(id, lastError);
   */
  deadLetters(options?: DeadLetterOptions): Pages<DeadLetterPage<Payload>, DeadLetter<Payload>>;
  /** Sends dead letters to this group again. Each keeps its `id`, and starts over with its deliveries. */
  redrive(options?: RedriveOptions): Promise<{ redriven: number }>;
  /**
   * Permanently deletes dead letters: those with these `ids`, or all of them.
   *
   * @example
   * await mails.discard({ ids: [letter.id] });
   * await mails.discard({ all: true });
   */
  discard(options: DiscardOptions): Promise<{ discarded: number }>;
  /** Lists the messages that the group has not received yet, by partition and oldest first. An API key needs both `read` and `write`. */
  waiting(
    options?: MessageListOptions,
  ): Pages<MessagePage<ListedMessage<Payload>>, ListedMessage<Payload>>;
  /**
   * Lists the messages that the group has received and not finished, oldest first. An API key needs both `read` and `write`.
   *
   * @example
   * for await (const { state, lastError } of mails.inFlight({ key: customerId }))
   *   console.log(state, lastError);
   */
  inFlight(
    options?: MessageListOptions,
  ): Pages<MessagePage<InFlightMessage<Payload>>, InFlightMessage<Payload>>;
  /**
   * Ends the backoff of a failed message. Pass an entry of `inFlight`. The attempt counts as a delivery. In an ordered
   * group, the whole partition continues, in order. A group with `handleAll` also stops waiting for a rate limit.
   *
   * `applied` is false if the message is running, has run since you listed it, has not failed, or has no deliveries left.
   * It is also false if the message is already due, which includes a retry after a lost response.
   *
   * @example
   * for await (const message of mails.inFlight({ key: customerId })) await mails.retryNow(message);
   */
  retryNow(
    message: Pick<InFlightMessage, "id" | "deliveries" | "nextAttemptAt">,
    options?: CallOptions,
  ): Promise<{ applied: boolean }>;
  /**
   * Stops deliveries to the group until `resume`, and returns its current state. Messages that its consumers have already
   * fetched still run. The others wait without using up deliveries, and sends fail once a partition reaches `maxLength`.
   * An API key needs `admin`.
   *
   * `onDeadLetter` still runs. A delayed message that falls due still enters the topic, and can then no longer be
   * canceled. A paused handler or webhook costs nothing while it is idle, but a `consume` loop keeps polling.
   */
  pause(options?: IdempotentOptions): Promise<{ paused: boolean }>;
  /** Ends a pause. To wake a handler or webhook, call it through a Worker that declares that consumer. An API key needs `admin`. */
  resume(options?: IdempotentOptions): Promise<{ paused: boolean }>;
  /**
   * Erases the group and its dead letters, and leaves the topic's messages. Does nothing if there is none. An API key needs
   * `admin`.
   *
   * Stop its consumers first. Those with a definition create it again, and can then receive all retained messages. After a
   * lost response, it throws with the outcome `unknown`.
   *
   * @example
   * // `stats` lists stored names.
   * for (const { group } of (await orders.stats()).groups) {
   *   const name = originalName(group);
   *   if (name?.startsWith("old:")) await orders.group(name).destroy();
   * }
   */
  destroy(...options: [] | [options: CallOptions]): Promise<void>;
}

export interface GroupDefinition extends Definition {
  /** Where a new group starts: `earliest` (the default), `latest`, after a message id, or at a time (a `Date`, ISO 8601 or Unix milliseconds). */
  // biome-ignore lint/style/noRestrictedGlobals: a type, which does not read the clock
  from?: Date | string | number | undefined;
  /** How long a consumer has to acknowledge a message before it is redelivered. Default: 30 s. */
  visibilityMs?: number | undefined;
  /** After this many deliveries without an acknowledgement, a message becomes a dead letter. Default: 10. */
  maxDeliveries?: number | undefined;
  /** Processes each partition's messages in order. Default: false. */
  ordered?: boolean | undefined;
}

/** @interface */
export type GroupConsumeOptions = Omit<ConsumeOptions, "topic" | "group">;

export interface DeadLetterOptions extends PageOptions {
  /** Dead letters per page, at most 100. Default: 100. */
  readonly limit?: number | undefined;
}

export interface RedriveOptions extends CallOptions {
  /** The dead letters to send again. Default: all of them, up to 1,000 per call. */
  readonly ids?: readonly string[];
}

/** The dead letters to delete. Pass either up to 100 `ids` or `all: true`. An empty `ids` deletes nothing. */
export type DiscardOptions = CallOptions &
  (
    | { readonly ids: readonly string[]; readonly all?: undefined }
    | { readonly all: true; readonly ids?: never }
  );

export type DeadLetter<Payload = unknown> = {
  /** The message's ID. */
  id: string;
  /** Its partition, from 0. */
  partition: number;
  /** The key that it was sent with, or `null`. */
  key: string | null;
  /** The JSON that was sent. */
  payload: JsonOf<Payload>;
  /** How often it was delivered. */
  deliveries: number;
  /** The consumer that received it last. */
  consumer: string;
  /** Always `max_deliveries`. Check `permanent`. */
  cause: "max_deliveries";
  /** The last error that a handler threw, and its causes, which share 1,000 characters. Absent if there was none, as after crashes. */
  lastError?: string;
  /** Present if the handler declared the failure permanent. */
  permanent?: true;
  /** When it entered the topic, in Unix milliseconds. */
  producedAt: number;
  /** When it became a dead letter, in Unix milliseconds. */
  diedAt: number;
};

export type DeadLetterPage<Payload = unknown> = {
  deadLetters: DeadLetter<Payload>[];
  /** Continues the list. `null` on the last page. */
  cursor: string | null;
};

export function createGroup(
  service: Service,
  topicDispatch: Dispatch,
  path: { readonly topic: string; readonly group: string },
  definition: GroupDefinition | undefined,
): Group {
  const dispatch = groupDispatcher(service, topicDispatch, path, definition);
  const invoke = invoker(dispatch);
  const setPaused = (paused: boolean) => (options?: IdempotentOptions) =>
    invoke(`PUT ${GROUP}/paused`, { ...options, path, body: { paused } });
  return withChecks<Group>(GROUP_SIGNATURES, {
    consume(work, options) {
      const consuming = {
        ...service,
        request: requester(dispatch),
      };
      return consume(consuming, { ...roundDurations(options), ...path }, work as Work);
    },

    waiting: (options) =>
      listMessages(service, options, (input) => invoke(`GET ${GROUP}/waiting`, { ...input, path })),

    inFlight: (options) =>
      listMessages(service, options, (input) =>
        invoke(`GET ${GROUP}/in-flight`, { ...input, path }),
      ),

    retryNow(message, options) {
      const { id, deliveries, nextAttemptAt } = { ...message };
      const body = { id, deliveries, nextAttemptAt };
      return invoke(`POST ${GROUP}/retry-now`, { ...options, path, body });
    },

    pause: setPaused(true),
    resume: setPaused(false),

    deadLetters(options) {
      const [call, query] = splitOptions(options);
      return paginate(
        service,
        options,
        async (cursor, deadlineMs) => {
          const page = await invoke(`GET ${GROUP}/dead-letters`, {
            ...call,
            deadlineMs,
            path,
            query: { ...query, cursor },
          });
          requirePayloads(page.deadLetters);
          return page;
        },
        (page) => page.deadLetters,
      );
    },

    async redrive(options) {
      const [call, body] = splitOptions(options);
      if (isEmptyList(body.ids)) return { redriven: 0 };
      return await invoke(`POST ${GROUP}/dead-letters/redrive`, { ...call, path, body });
    },

    async discard(options) {
      const [call, body] = splitOptions(options);
      if (isEmptyList(body.ids) && !body.all) return { discarded: 0 };
      return await invoke(`POST ${GROUP}/dead-letters/discard`, { ...call, path, body });
    },

    async destroy(call?: CallOptions) {
      // Without the definitions, which would first create the topic and the group.
      await invoker(dispatcher(service))(`DELETE ${GROUP}`, { ...call, path });
    },
  });
}
