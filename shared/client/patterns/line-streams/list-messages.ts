/**
 * @module
 * The listings of messages that topics and groups share.
 */
import type { CallOptions } from "../../call/call-types.ts";
import type { JsonOf } from "../../methods/json-of.ts";
import { splitOptions } from "../../methods/options.ts";
import { type PageOptions, type Pages, paginate, type Timing } from "../../methods/pages.ts";
import { KvError } from "../../problem.ts";

export interface MessageListOptions extends PageOptions {
  /** Only the messages with this key. A page searches up to 1,000 messages (`inFlight`: 100), so it can be empty without being the last. */
  readonly key?: string;
  /** Messages per page, at most 100. Default: 100. */
  readonly limit?: number | undefined;
}

export interface RetainedOptions extends MessageListOptions {
  /** Only the messages that entered the topic at or after this time: a `Date`, ISO 8601 or Unix milliseconds. */
  // biome-ignore lint/style/noRestrictedGlobals: a type, which does not read the clock
  readonly since?: Date | string | number;
}

export type MessagePage<Entry = ListedMessage> = {
  messages: Entry[];
  /** Continues the same list, with the same `key`. `null` on the last page. */
  cursor: string | null;
};

export interface ListedMessage<Payload = unknown> {
  /** Unique in the topic. A delayed message gets a new ID when it is due. */
  id: string;
  /** Its partition, from 0. */
  partition: number;
  /** The key that it was sent with, or `null`. */
  key: string | null;
  /** The JSON that was sent. */
  payload: JsonOf<Payload>;
  /** When it entered the topic, in Unix milliseconds. */
  producedAt: number;
}

export interface DelayedMessage<Payload = unknown>
  extends Omit<ListedMessage<Payload>, "producedAt"> {
  /** When it is due, in Unix milliseconds by the store's clock. */
  deliverAt: number;
}

export interface InFlightMessage<Payload = unknown> extends ListedMessage<Payload> {
  /** `waiting` means that it was set aside without using up a delivery: by `perKey`, or behind a failed message of an ordered group. */
  state: "running" | "retrying" | "waiting";
  /** How often it was delivered, including a running delivery. */
  deliveries: number;
  /** The consumer that received it last, or `null` if that one was removed or has died. */
  consumer: string | null;
  /** The last error that a handler threw. Absent if there was none, as after crashes. */
  lastError?: string;
  /** When its backoff or its visibility timeout ends, in Unix milliseconds. `null` if it is `waiting` or has no deliveries left. */
  nextAttemptAt: number | null;
}

export const TOPIC = "/line-streams/topics/{topic}";
export const GROUP = "/line-streams/topics/{topic}/groups/{group}";

/** The methods' types promise each payload and key, so a page without them is an error. */
export function requirePayloads(entries: readonly object[]): void {
  if (!entries.some((entry) => "redacted" in entry)) return;
  const detail =
    'Listing payloads needs the scope "write". To list messages without them, use kv.request.';
  throw new KvError({ code: "missing_scope", status: 403, retryable: false, detail });
}

export function listMessages<Entry extends object>(
  service: Timing,
  options: MessageListOptions | undefined,
  read: (
    input: CallOptions & { query: Omit<MessageListOptions, keyof CallOptions> },
  ) => Promise<MessagePage<Entry>>,
): Pages<MessagePage<Entry>, Entry> {
  const [call, query] = splitOptions(options);
  return paginate(
    service,
    options,
    async (cursor, deadlineMs) => {
      const page = await read({ ...call, deadlineMs, query: { ...query, cursor } });
      requirePayloads(page.messages);
      return page;
    },
    (page) => page.messages,
  );
}
