/** @module A key's timer, which only `kv.store` has: its types, its check, and how it is sent. */
import { asRecord } from "../../../kernel/as-record.ts";
import { describeKind } from "../../../kernel/key-rule.ts";
import { NAME_LENGTH_MAX } from "../../../kernel/name-rule.ts";
import { LIMITS } from "../../../limits.ts";
import { toWireTime } from "../../methods/options.ts";
import type { OutgoingMessage } from "../../methods/outgoing-message.ts";
import type { Rule } from "../../methods/signature.ts";
import { escapeName, originalName } from "../../methods/stored-name.ts";
import { badOption, checkRecord } from "../../methods/unknown-options.ts";
import { wallClock } from "../../platform/platform.ts";
import type { Registered } from "../../register.ts";

/**
 * From `at` on, the key's store sends a {@link DueTimer} to `topic`. It repeats after 5 minutes, then 20, 80 and so on,
 * up to daily, until the key is deleted or its timer is changed. The Worker that exports `SstableStore` needs Redis and
 * `consumers()`.
 *
 * From a timer's fourth message on, the log names its store and key, and `timers.repeating` in the store's stats counts
 * it. While a topic's messages are stuck, its due timers wait without repeating, and can still be canceled.
 */
export interface Timer {
  /** The name that `kv.topic` takes. If `Register` has topics, it must be one whose payload is a {@link DueTimer}. */
  readonly topic: TimerTopic;
  /** A `Date`, whole Unix milliseconds or ISO 8601, at most 366 days ahead. A time in the past means now. */
  readonly at: NonNullable<OutgoingMessage["deliverAt"]>;
}

/** Any name, unless `Register` has topics. Then it is one of those whose payload can be a {@link DueTimer}. */
export type TimerTopic = Registered extends { topics: infer Topics }
  ? keyof { [Name in keyof Topics as DueTimer extends Topics[Name] ? Name : never]: 1 } & string
  : string;

/** The payload of a timer's message. A message cannot be recalled, so its handler should read the key first. */
export type DueTimer = {
  /** The name that `kv.store` takes. */
  store: string;
  /** The key that has the timer. */
  key: string;
  /** The timer's time, in Unix milliseconds. If the key's timer now has another, it was moved. */
  at: number;
};

/** A key's timer, as reads return it. */
export type StoredTimer = {
  /** The name that `kv.topic` takes. */
  topic: TimerTopic;
  /** In Unix milliseconds. */
  at: number;
};

/** A key must outlive its timer by this long, or it could expire before the message is sent. */
const EXPIRY_MARGIN_MS = 1_000;

export const timerRule: Rule = (timer, method, write) => {
  if (timer === null) return timer;
  checkRecord(method, timer, ["topic", "at"]);
  const { topic, at } = asRecord(timer);
  const reject = (rule: string) => badOption(`${method}: ${rule}.`, "bad_body");
  if (topic === undefined || topic === "") throw reject("topic is missing");
  if (escapeName(`${topic}`).length > NAME_LENGTH_MAX)
    throw reject(`topic must have at most ${NAME_LENGTH_MAX} characters once it is escaped`);
  const isText = typeof at === "string" && Number.isNaN(Number(at));
  const isTime = typeof at === "number" || Object.prototype.toString.call(at) === "[object Date]";
  if (!isTime && !isText)
    throw reject(`at must be a Date, a number or ISO 8601, not ${describeKind(at)}`);
  // biome-ignore lint/style/noRestrictedGlobals: parsing reads no clock
  const atMs = isText ? Date.parse(at) : Number(at);
  // The service checks the format of a text.
  if (atMs < LIMITS.earliestTimeMs || !(isText || Number.isFinite(atMs)))
    throw reject("at must be a time in Unix milliseconds, not in seconds or from now");
  // Rounding it would break a handler that compares the message's time with its own copy.
  if (atMs % 1 > 0) throw reject("at must be in whole milliseconds. Round it with Math.round");
  const { ttlMs } = asRecord(write);
  if (typeof ttlMs === "number" && wallClock() + ttlMs < atMs + EXPIRY_MARGIN_MS)
    throw reject(
      "ttlMs ends too soon, and a timer ends with its key. Omit ttlMs, and delete the key in the handler",
    );
  return timer;
};

export function toWireTimer({ topic, at }: Timer): { topic: string; at: string | number } {
  return { topic: escapeName(`${topic}`), at: toWireTime(at) ?? "" };
}

/** Returns the query parameters of a single write. */
export function timerQuery(timer: Timer | null | undefined): Record<string, string> {
  if (!timer) return timer === null ? { cancelTimer: "true" } : {};
  const { topic, at } = toWireTimer(timer);
  return { timerTopic: topic, timerAt: `${at}` };
}

export function fromWireTimer({ topic, at }: StoredTimer): StoredTimer {
  return { topic: originalName(topic) ?? topic, at };
}
