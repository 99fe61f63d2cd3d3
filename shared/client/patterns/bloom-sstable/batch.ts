/** @module `store.batch`: the types of its parts, and how they are sent. */
import { asRecord } from "../../../kernel/as-record.ts";
import { toBase64 } from "../../../kernel/encoding/base64.ts";
import { jsonValue } from "../../../kernel/json/opaque-values.ts";
import type { CallOptions } from "../../call/call-types.ts";
import { type Dispatch, invoker } from "../../methods/invoke.ts";
import { roundDurations, splitOptions, toWireDueTime } from "../../methods/options.ts";
import type { OutgoingMessage } from "../../methods/outgoing-message.ts";
import { needsEscaping, storedName } from "../../methods/stored-name.ts";
import { newId } from "../../platform/new-id.ts";
import type { Registered } from "../../register.ts";
import { checkRepeatedKeys, resolveCondition } from "../key-value/conditions.ts";
import { fenceHeader, type KeyOptions, type SetOptions } from "../key-value/methods.ts";
import { type Timer, toWireTimer } from "../key-value/timer.ts";
import { BYTES_TYPE, copyBytes } from "../key-value/value-codec.ts";
import { type IncrementOptions, withFiniteBounds } from "./increment.ts";

export type BatchOperation<Value = unknown> = { put: BatchPut<Value> } | { delete: BatchKey };

export interface BatchPut<Value = unknown>
  extends Omit<BatchKey, "value">,
    Pick<KeyOptions, "ttlMs"> {
  /** JSON or bytes, up to 256 KiB. */
  readonly value: Value;
  /** Sets or moves the key's timer, and `null` cancels it. Default: the key keeps its timer. */
  readonly timer?: Timer | null | undefined;
}

export interface BatchKey extends Pick<SetOptions, "ifUnchanged" | "ifVersion" | "ifAbsent"> {
  /** Up to 512 bytes. */
  readonly key: string;
  /** Only a `put` has a value. */
  readonly value?: never;
  /** A listed row cannot be passed as it is. Pick its `key`, and pass the row as `ifUnchanged` to guard the write. */
  readonly version?: never;
}

export interface BatchIncrement
  extends Pick<IncrementOptions, "by" | "min" | "max" | "ttlMs">,
    Pick<BatchKey, "version"> {
  /** Nothing else in the batch may write it. */
  readonly key: string;
}

export interface BatchMessage<Payload = unknown, Name extends string = string>
  extends OutgoingMessage<Payload> {
  /** The name that `kv.topic` takes. To check the payload, declare the topic in `Register`. */
  readonly topic: Name;
}

/** A {@link BatchMessage} for one of the topics in `Register`, unless there are none or a name has the type `string`. */
export type RegisteredMessage<Name extends string> = Registered extends { topics: infer Topics }
  ? string extends Name
    ? BatchMessage<unknown, Name>
    : { [Each in keyof Topics & string]: BatchMessage<Topics[Each], Each> }[keyof Topics & string]
  : BatchMessage;

export interface BatchOptions<Name extends string = string>
  extends CallOptions,
    Pick<KeyOptions, "held"> {
  /**
   * Conditions on keys that the batch depends on, but need not write. Each has exactly one condition, and the batch must
   * write something. Default: none.
   *
   * @example
   * await forum.batch([{ put: { key: "vote:ann", value: 1 } }], {
   *   checks: [{ key: "user:ann", ifUnchanged: user }],
   * });
   */
  readonly checks?: readonly BatchKey[];
  /** Counters to change in the same atomic step. A counter's key may be written only once in the batch. Default: none. */
  readonly increments?: readonly BatchIncrement[] | undefined;
  /**
   * Up to 100 messages that are sent if and only if the batch is applied, shortly after it has returned. The Worker that
   * exports `SstableStore` needs Redis and `consumers()`. Default: none.
   *
   * A delay counts from the commit. A delayed message never arrives before an earlier, undelayed one with its topic and key.
   *
   * @example
   * await db.batch([{ put: { key: `order:${id}`, value: order } }], {
   *   send: [{ topic: "orders", payload: { id } }],
   * });
   */
  readonly send?: readonly RegisteredMessage<Name>[] | undefined;
  /** Identifies the batch, so that retries within a day are applied once. Default: a new key for each call. */
  readonly idempotencyKey?: string;
}

export async function sendBatch(
  dispatch: Dispatch,
  store: string,
  operations: readonly BatchOperation[],
  options?: BatchOptions,
): Promise<{ version: string; counters: number[] }> {
  const increments = (options?.increments ?? []).map(roundDurations).map(withFiniteBounds);
  const checks = (options?.checks ?? []).map(resolveCondition);
  const send = (options?.send ?? []).map(toWireMessage);
  if ([operations, increments, checks, send].every(({ length }) => length === 0))
    return { version: "", counters: [] };
  const headers = fenceHeaders(options);
  const body = {
    operations: operations.map(toWire),
    ...(increments.length > 0 && { increments }),
    ...(checks.length > 0 && { checks }),
    ...(send.length > 0 && { send }),
  };
  checkRepeatedKeys(operations, options?.checks);
  const [call] = splitOptions(options);
  const invokeBatch = invoker(escapingTopics(dispatch, send));
  const input = { ...call, path: { store }, headers, body };
  const { version, counters = [] } = await invokeBatch(
    "POST /bloom-sstable/stores/{store}/batch",
    input,
  );
  const result = { version, counters };
  return counters.length === increments.length ? result : withUnknownCounters(result);
}

export function fenceHeaders(options: Parameters<typeof fenceHeader>[0]): { "Kv-Fence"?: string } {
  const fence = fenceHeader(options);
  return fence === undefined ? {} : { "Kv-Fence": fence };
}

/** The batch was applied, so only a caller that needs the values gets an error. */
function withUnknownCounters<Result extends object>(result: Result): Result {
  const get = () => {
    throw new Error(
      "The batch was applied, but by a release before 0.17.0, which did not save its counters. Read their current values with getMany.",
    );
  };
  return Object.defineProperty(result, "counters", { get, enumerable: false });
}

function toWireMessage({ topic, deliverAt, ...message }: BatchMessage) {
  const payload = jsonValue("The payload", message.payload);
  return { ...roundDurations(message), payload, ...toWireDueTime(deliverAt), topic };
}

/**
 * Escapes the topics of a batch, which are not in its path. Escaping is asynchronous, and the caller may change its
 * objects meanwhile, so the body is serialized first, with a placeholder for each such topic.
 */
function escapingTopics(dispatch: Dispatch, messages: readonly { topic: string }[]): Dispatch {
  const names = messages.map(({ topic }) => topic).filter(needsEscaping);
  if (names.length === 0) return dispatch;
  return async (route, input) => {
    const placeholder = newId();
    const send = messages.map((message) =>
      needsEscaping(message.topic) ? { ...message, topic: placeholder } : message,
    );
    const draft = JSON.stringify({ ...asRecord(input.body), send });
    const stored = await Promise.all(names.map(storedName));
    const json = draft.replaceAll(placeholder, () => `${stored.shift()}`);
    return await dispatch(route, { ...input, serialized: { body: input.body, json } });
  };
}

function isPut(operation: BatchOperation): operation is { put: BatchPut } {
  return Boolean(asRecord(operation)["put"]);
}

function toWire(operation: BatchOperation) {
  if (!isPut(operation)) return { ...operation, delete: resolveCondition(operation.delete) };
  const put = resolveCondition(operation.put);
  const bytes = copyBytes(put.value);
  const content = bytes
    ? { value: undefined, valueBase64: toBase64(bytes), contentType: BYTES_TYPE }
    : { value: jsonValue("The value", put.value) };
  const timer = put.timer && toWireTimer(put.timer);
  return { ...operation, put: { ...roundDurations(put), ...content, timer } };
}
