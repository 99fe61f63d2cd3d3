/**
 * @module
 * How a store reaches the topics without importing them: `consumers()` registers a sender, and the store's Durable Object
 * looks it up. Both run in the Worker that owns the classes, so a store knows before a commit whether it can send.
 */
import { isolateWide } from "../../kernel/isolate-wide.ts";

/** A failure raises the alert `outbox_stalled` once its message has waited this long. */
export const STALLED_MS: number = 5 * 60_000;
/** The longest time between two retries. */
export const RETRY_MS_MAX: number = 15 * 60_000;

export interface TopicAddress {
  readonly instance: string;
  readonly tenant: string;
  readonly topic: string;
}

export interface OutboxMessage {
  readonly key: string | null;
  /** JSON text. */
  readonly payload: string;
  readonly deliverAtMs: number | undefined;
}

export interface WaitingMessages {
  readonly to: TopicAddress;
  /** Identifies their queue among those of all stores that send to this topic. */
  readonly laneId: string;
  /** How long the oldest has waited. */
  readonly ageMs: number;
}

export interface TopicSend extends WaitingMessages {
  readonly messages: readonly OutboxMessage[];
  readonly idempotencyKey: string;
  /**
   * Rises with each group of the lane, and stays the same in its retries. Redis then retains only the lane's latest result,
   * and rejects a late copy of an earlier turn. Without it, each idempotency key gets its own key in Redis.
   */
  readonly turn: number | undefined;
  /** Called before each call to Redis, which is not made if this returns false. */
  readonly takeCall: () => boolean;
}

export type TopicSendResult =
  | { readonly kind: "sent" }
  /** The topic has none of these messages, so a retry may send fewer. */
  | { readonly kind: "rejected"; readonly code: string }
  /** An earlier group has used this turn, as when the clock was ahead. Retry with a higher one. */
  | { readonly kind: "superseded"; readonly turn: number }
  /** The outcome is unknown, so a retry must send the same messages. */
  | { readonly kind: "failed"; readonly code: string };

export interface SenderHost {
  readonly env: object;
  readonly waitUntil: (work: Promise<unknown>) => void;
}

export interface TopicSender {
  /** Returns what this Worker lacks to send to these topics, or null. It calls no store. */
  findFault(host: SenderHost, topics: readonly TopicAddress[]): string | null;
  /** Reports its own failures, and never rejects. */
  send(host: SenderHost, send: TopicSend): Promise<TopicSendResult>;
  /** Logs a failure, and raises the alert if the messages have waited too long. */
  reportFailure(host: SenderHost, waiting: WaitingMessages, code: string, error?: unknown): void;
}

export const registeredSender: { sender?: TopicSender } = /* @__PURE__ */ isolateWide(
  "topic-sender@1",
  () => ({}),
);

/** Returns what this Worker lacks to send to these topics, or null. */
export function findSenderFault(host: SenderHost, topics: readonly TopicAddress[]): string | null {
  const { sender } = registeredSender;
  return sender === undefined
    ? "It does not call consumers(). If another Worker has the handlers, import the module that declares them, or nothing will wake them. Otherwise, export StreamMonitor = consumers({ … }), with {} if you have no handlers."
    : sender.findFault(host, topics);
}
