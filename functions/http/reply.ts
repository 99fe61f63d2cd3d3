/**
 * @module
 * What a handler returns: data or a problem, as a plain value. `respond.ts` makes the HTTP response of it.
 */
import type { Refusal } from "./problems/problem.ts";

export type Reply = JsonReply | OtherReply;

export type OtherReply = TextReply | ContentReply | EmptyReply | EventsReply | LateReply | Refusal;

export type ReplyHeaders = Readonly<Record<string, string>>;

export interface Head<Kind extends string, Status extends number = 200> {
  readonly kind: Kind;
  readonly status: Status;
  readonly headers?: ReplyHeaders | undefined;
}

export interface JsonReply<Data = unknown, Status extends number = number>
  extends Head<"json", Status> {
  /** For `JSON.stringify`. Values of callers in it may have numbers that `parseExactly` has kept as they were written. */
  readonly data: Data;
  /** What a method in this isolate gets instead of a copy of `data`. It must share no object with a cache. */
  readonly inProcess?: unknown;
  /** What it is counted under, if it tells of a failure and is no problem. */
  readonly code?: string;
  /** Of a call for many keys: how a call for one that has failed would have ended. */
  readonly failedKey?: (Pick<Refusal, "status" | "code"> & { readonly error: unknown }) | undefined;
}

export function json<const Data, const Status extends number>(
  data: Data,
  status: Status,
  headers?: ReplyHeaders,
): JsonReply<Data, Status> {
  return { kind: "json", status, data, headers };
}

/** For values in bytes, which a method in this isolate takes as they are. `encode` is called only for other callers. */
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

interface TextReply extends Head<"json_text"> {
  readonly text: string;
}

/** JSON that is text already, because it has values that are sent as they are stored. */
export function jsonText(text: string, headers?: ReplyHeaders): TextReply {
  return { kind: "json_text", status: 200, text, headers };
}

export interface ContentReply extends Head<"content"> {
  readonly content: string | Uint8Array<ArrayBuffer>;
  readonly contentType: string;
}

/** Bytes or text of any type. */
export function typed(
  content: ContentReply["content"],
  contentType: string,
  headers?: ReplyHeaders,
): ContentReply {
  return { kind: "content", status: 200, content, contentType, headers };
}

type EmptyReply = Head<"empty", 204 | 304>;

export function empty(status: 204 | 304, headers?: ReplyHeaders): EmptyReply {
  return { kind: "empty", status, headers };
}

export interface EventsReply extends Head<"events"> {
  /** Called when the reply begins. Its signal is aborted when the caller has gone. */
  readonly texts: (signal: AbortSignal) => AsyncGenerator<string>;
}

/** A stream of server-sent events. */
export function eventStream(texts: EventsReply["texts"]): EventsReply {
  return { kind: "events", status: 200, texts };
}

export interface LateReply extends Head<"late"> {
  /** The text of the reply. It may be asked for again when it is sent, and must not be longer then. */
  readonly json: () => string;
  /** Called if the caller has gone before any of the text was sent. */
  readonly giveBack: () => void;
}

/** JSON for a caller who has waited and may have gone. The transport finds out which (`client-disconnect.ts`). */
export function unlessGone({ json, giveBack }: Pick<LateReply, "json" | "giveBack">): LateReply {
  return { kind: "late", status: 200, json, giveBack };
}
