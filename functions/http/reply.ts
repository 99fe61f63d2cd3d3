/**
 * @module
 * What a handler returns: data or a problem, as a plain value. `respond.ts` converts it to an HTTP response.
 */
import type { ErrorReply } from "./problems/problem.ts";

export type Reply = JsonReply | OtherReply;

export type OtherReply =
  TextReply | ContentReply | EmptyReply | EventsReply | LateReply | ErrorReply;

export type ReplyHeaders = Readonly<Record<string, string>>;

export interface ReplyBase<Kind extends string, Status extends number = 200> {
  readonly kind: Kind;
  readonly status: Status;
  readonly headers?: ReplyHeaders | undefined;
}

export interface JsonReply<Data = unknown, Status extends number = number>
  extends ReplyBase<"json", Status> {
  /**
   * The data to pass to `JSON.stringify`. Callers' values in it may contain numbers that `parseExactly` has preserved
   * verbatim.
   */
  readonly data: Data;
  /**
   * The value that an in-process caller receives instead of a copy of `data`. It must not share any object with a
   * cache.
   */
  readonly inProcess?: unknown;
  /** The error code for metrics, if this reply reports a failure without being a problem document. */
  readonly code?: string;
  /** For a multi-key call in which a key failed: the error that a single-key call would have returned. */
  readonly failedKey?:
    | (Pick<ErrorReply, "status" | "code"> & { readonly error: unknown })
    | undefined;
}

export function json<const Data, const Status extends number>(
  data: Data,
  status: Status,
  headers?: ReplyHeaders,
): JsonReply<Data, Status> {
  return { kind: "json", status, data, headers };
}

/**
 * A reply with binary values. An in-process caller receives the bytes directly, and `encode` runs only for HTTP
 * callers.
 */
export function jsonOrBytes<Data>(inProcess: unknown, encode: () => Data): JsonReply<Data, 200> {
  return {
    kind: "json",
    status: 200,
    inProcess,
    get data() {
      return encode();
    },
  };
}

interface TextReply extends ReplyBase<"json_text"> {
  readonly text: string;
}

/** A reply whose JSON is already serialized, because it embeds stored values verbatim. */
export function jsonText(text: string, headers?: ReplyHeaders): TextReply {
  return { kind: "json_text", status: 200, text, headers };
}

export interface ContentReply extends ReplyBase<"content"> {
  readonly content: string | Uint8Array<ArrayBuffer>;
  readonly contentType: string;
}

/** A reply with bytes or text of any content type. */
export function contentReply(
  content: ContentReply["content"],
  contentType: string,
  headers?: ReplyHeaders,
): ContentReply {
  return { kind: "content", status: 200, content, contentType, headers };
}

type EmptyReply = ReplyBase<"empty", 204 | 304>;

export function empty(status: 204 | 304, headers?: ReplyHeaders): EmptyReply {
  return { kind: "empty", status, headers };
}

export interface EventsReply extends ReplyBase<"events"> {
  /** Called when the response starts. The signal is aborted when the caller disconnects. */
  readonly texts: (signal: AbortSignal) => AsyncGenerator<string>;
}

/** A stream of server-sent events. */
export function eventStream(texts: EventsReply["texts"]): EventsReply {
  return { kind: "events", status: 200, texts };
}

export interface LateReply extends ReplyBase<"late"> {
  /** Returns the response body. It may be called again just before sending, and must not return a longer text then. */
  readonly json: () => string;
  /**
   * Releases what the call acquired, such as a lock or messages. Called if the caller disconnects before any of the
   * body is sent.
   */
  readonly giveBack: () => void;
}

/**
 * A JSON reply to a long poll whose caller may have disconnected. The transport checks before sending it
 * (`client-disconnect.ts`).
 */
export function lateReply({ json, giveBack }: Pick<LateReply, "json" | "giveBack">): LateReply {
  return { kind: "late", status: 200, json, giveBack };
}
