/** @module The public types of `consumers()`: handlers, their settings and the messages that they get. */
import type { JsonOf } from "../../../shared/client/methods/json-of.ts";
import type { Message } from "../../../shared/client/patterns/line-streams/message-source.ts";
import type { TopicDefinition } from "../../../shared/client/patterns/line-streams/topic-definition.ts";
import type { DeadLetter } from "../../../shared/client/patterns/line-streams/topic-group.ts";
import type { Registered } from "../../../shared/client/register.ts";
import type { ConsumerSettings } from "../../../shared/config/webhooks.ts";

/** A message in a call of `handle`. An earlier call with the same `id` may already have had its effect. */
export interface ConsumedMessage<Payload = unknown> extends Omit<Message, "payload" | "receipt"> {
  /** The JSON that was sent, so a `Date` arrives as a string. Its type is not checked at run time. */
  readonly payload: Payload;
  /** The tenant that owns the topic. */
  readonly tenant: string;
}

/** A message in a call of `handleAll`. After a call that threw, it can arrive again with the same `deliveries`. */
export interface ConsumedBatchMessage<Payload = unknown> extends ConsumedMessage<Payload> {
  /** Fails only this message, as if `handle` had thrown `error`. It has no effect if the call throws, or has ended. */
  readonly fail: (error: unknown) => void;
}

/** A message that has become a dead letter. */
export interface ConsumedDeadLetter<Payload = unknown>
  extends ConsumedMessage<Payload>,
    Pick<DeadLetter, "lastError" | "permanent"> {}

interface HandlerFunctions<Env> {
  /**
   * Returning acknowledges the message. It is retried if the handler throws or returns a failure: an `Error`, a
   * `Response` without a 2xx status, a rejection from `Promise.allSettled`, or an array with one of these. Promises in a
   * returned array are awaited. The same goes for `handleAll` and `onDeadLetter`.
   *
   * A record of your own, such as `{ status: "rejected", reason: "fraud" }`, is not a failure, so let promises reject
   * with an `Error` rather than a string.
   *
   * @param signal aborted after `timeoutMs`, and when the message is lost and will be redelivered
   */
  handle(message: ConsumedMessage, env: Env, signal: AbortSignal): unknown;
  /**
   * Receives what `handle` throws, and timeouts. Default: logs a warning, or an error if there will be no retry, with
   * the message's ID but not its payload. Set it to keep user data in error messages out of the log, or to report errors
   * elsewhere.
   *
   * Up to 100 calls run at once, which can exceed the Free plan's subrequests, so make requests in `onDeadLetter` instead.
   */
  onError?(error: unknown, message: ConsumedMessage): void;
  /**
   * Called after a message has become a dead letter, even if crashes used up its deliveries. Calls run one at a time,
   * alongside the handlers, and their errors are always logged.
   *
   * **It can be repeated,** so make it idempotent:
   *
   * - If it throws, exceeds `timeoutMs` (30 s if unset) or is interrupted by a crash or deployment, it gets up to ten
   *   attempts over about nine minutes. A Redis outage can use up all but the last.
   * - It runs again if a handler that had lost the message fails afterwards, or if a redriven message fails again.
   *
   * **It is missed** if:
   *
   * - the dead letter is redriven, discarded or deleted first
   * - the dead letter is older than the hook, or was created by a `consume` loop or an HTTP consumer of the same group
   * - two faults coincide: the last delivery ends without a result, as in a crash, and then the poll that creates the
   *   dead letter crashes too or loses its response
   *
   * @param signal aborted after `timeoutMs`, or after 30 s if the group has none
   */
  onDeadLetter?(letter: ConsumedDeadLetter, env: Env, signal: AbortSignal): unknown;
}

/** A consumer group's handler and settings in `consumers()`. */
export interface HandlerOptions<Env> extends Partial<ConsumerSettings>, HandlerFunctions<Env> {}

type GroupHandler<Env> = HandlerOptions<Env> | HandlerOptions<Env>["handle"];

/**
 * The {@link HandlerOptions} of a topic in `Register`. These are properties, because a method would accept a handler that
 * expects more fields than the topic has.
 */
export interface RegisteredHandler<Env, Payload> extends Partial<ConsumerSettings> {
  handle: (message: ConsumedMessage<Payload>, env: Env, signal: AbortSignal) => unknown;
  onError?: (error: unknown, message: ConsumedMessage<Payload>) => void;
  onDeadLetter?: (letter: ConsumedDeadLetter<Payload>, env: Env, signal: AbortSignal) => unknown;
}

interface BatchSettings extends Partial<Omit<ConsumerSettings, "parallel" | "perKey" | "ordered">> {
  /** Maximum number of messages in a call, from 1 to 100. A call gets at most 1 MB, and never waits for more. Default: 100. */
  readonly batchSize?: number | undefined;
}

/** A consumer group that handles many messages in one call. Its calls run one at a time, and in no guaranteed order. */
export interface BatchHandlerOptions<Env>
  extends BatchSettings,
    Pick<HandlerOptions<Env>, "onError" | "onDeadLetter"> {
  /**
   * Returning acknowledges all messages, except those that you `fail`. If it throws or returns a failure, it is
   * called again with parts of the batch to find the bad messages, so make it safe to repeat. `onError` is called for
   * each message whose delivery has failed.
   *
   * - After a call that throws or times out, one message is tried alone. If it succeeds, the rest is normally halved
   *   until each bad message is alone, and only those lose a delivery. If it fails too, the whole batch is retried after
   *   its backoff. Only a call with a single message creates a dead letter.
   * - After a `PermanentError`, or when the call runs out of subrequests, the batch is halved at once.
   * - After a `RetryAfterError` with a delay, the group waits and repeats the call. That normally costs no delivery
   *   until the waits exceed five minutes in a row.
   * - If a Redis outage outlasts `visibilityMs`, the signal is aborted and the delivery counts. Messages on their last
   *   delivery can then become dead letters although they were handled.
   *
   * If external consumers share the group, their names must not start with `worker`.
   *
   * @param signal aborted after `timeoutMs`, and when all of the messages are lost and will be redelivered
   */
  handleAll(messages: ConsumedBatchMessage[], env: Env, signal: AbortSignal): unknown;
}

/** The {@link BatchHandlerOptions} of a topic in `Register`. */
export interface RegisteredBatchHandler<Env, Payload>
  extends BatchSettings,
    Pick<RegisteredHandler<Env, Payload>, "onError" | "onDeadLetter"> {
  handleAll: (messages: ConsumedBatchMessage<Payload>[], env: Env, signal: AbortSignal) => unknown;
}

type Groups<Handler> =
  | Readonly<Record<string, Handler>>
  | (TopicDefinition & Readonly<Record<string, Handler | number | undefined>>);

type RegisteredGroups<Env, Payload> = Groups<
  RegisteredHandler<Env, Payload> | RegisteredHandler<Env, Payload>["handle"]
>;

type MixedGroups<Single extends { handle: unknown }, Batch> = Groups<
  (Single & { readonly batchSize?: never }) | Single["handle"] | Batch
>;

/**
 * Handlers by topic and group. Each is a function, or {@link HandlerOptions} with a `handle` function. A topic's own
 * settings go next to its groups: `retentionMs`, `maxLength`, `partitions` and `revision`.
 */
export type Handlers<Env> = Registered extends { topics: infer Topics }
  ? { readonly [Name in keyof Topics]?: RegisteredGroups<Env, JsonOf<Topics[Name]>> }
  : Readonly<Record<string, Groups<GroupHandler<Env>>>>;

/** What `consumers()` takes: {@link Handlers}, in which a group may also be {@link BatchHandlerOptions}. */
export type MixedHandlers<Env> = Registered extends { topics: infer Topics }
  ? {
      readonly [Name in keyof Topics]?: MixedGroups<
        RegisteredHandler<Env, JsonOf<Topics[Name]>>,
        RegisteredBatchHandler<Env, JsonOf<Topics[Name]>>
      >;
    }
  : Readonly<Record<string, MixedGroups<HandlerOptions<Env>, BatchHandlerOptions<Env>>>>;
