/**
 * @module
 * Recognizes the retry of a delayed send whose delay was recomputed, as in `delayMs: dueAt - Date.now()`.
 *
 * A send's fingerprint covers its delays, so such a retry does not match it. However, the original delays can be
 * derived from the stored result. The retry counts as the same send if its fingerprint matches with the original
 * delays, and it does not request a different due time.
 */
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import type { MessagePosition } from "./identifiers/message-id.ts";

/**
 * How much longer than the original delay a retry's recomputed delay may be. It is normally shorter, but the clocks of
 * two senders can differ.
 */
const DELAY_GROWTH_MS_MAX = 1_000;
/**
 * How much earlier than the original due time a retry's due time may be. The original was computed when its request
 * reached the store, so it includes that request's latency.
 */
const DUE_TIME_TOLERANCE_MS = 30_000;

export interface NewMessage {
  readonly key: string | null;
  /** JSON text. */
  readonly payload: string;
  /** Delay before any group receives the message. Default: 0. */
  readonly delayMs?: number;
  /** Alternative to `delayMs`: the due time, by the store's clock. */
  readonly deliverAtMs?: number | undefined;
}

/** The stored result of a delayed send. */
export interface EarlierSend {
  readonly fingerprint: string;
  /** Each `streamId` begins with the message's due time. */
  readonly positions: readonly MessagePosition[];
  /** The longest `delayMs` of its messages. */
  readonly longestDelayMs: number;
  readonly isCancelled: boolean;
  /** The store's current time. */
  readonly nowMs: number;
}

export function isDelayed(messages: readonly NewMessage[]): boolean {
  return messages.some(({ delayMs = 0, deliverAtMs }) => delayMs > 0 || deliverAtMs !== undefined);
}

/** Returns how long after `nowMs` the first of these messages is due. */
export function firstDueInMs(messages: readonly NewMessage[], nowMs: number): number {
  const delays = messages.map(
    ({ delayMs = 0, deliverAtMs }) => (deliverAtMs ?? nowMs + delayMs) - nowMs,
  );
  return Math.min(...delays);
}

/** Stored with the result of a send, so it must never change for the same messages. */
export function fingerprintMessages(messages: readonly NewMessage[]): string {
  const hasDelays = isDelayed(messages);
  const parts = messages.map(({ key, payload, delayMs = 0, deliverAtMs }) => {
    if (!hasDelays) return [key, payload];
    return [key, payload, deliverAtMs === undefined ? delayMs : `@${deliverAtMs}`];
  });
  return shortHash(JSON.stringify(parts));
}

export function isRetryOf(earlierSend: EarlierSend, messages: readonly NewMessage[]): boolean {
  const dueAtMs = (index: number) =>
    Number.parseInt(earlierSend.positions[index]?.streamId ?? "", 10);
  const delayedDueTimesMs = messages.flatMap(({ deliverAtMs }, index) =>
    deliverAtMs === undefined ? dueAtMs(index) : [],
  );
  const sentAtMs = Math.max(...delayedDueTimesMs) - earlierSend.longestDelayMs;
  const originalMessages = messages.map((message, index) => ({
    ...message,
    delayMs: dueAtMs(index) - sentAtMs,
  }));
  const hasSameDueTime = ({ delayMs = 0, deliverAtMs }: NewMessage, index: number) =>
    deliverAtMs !== undefined ||
    (sentAtMs + delayMs < dueAtMs(index) + DELAY_GROWTH_MS_MAX &&
      earlierSend.nowMs + delayMs >= dueAtMs(index) - DUE_TIME_TOLERANCE_MS);
  return (
    fingerprintMessages(originalMessages) === earlierSend.fingerprint &&
    messages.every(hasSameDueTime)
  );
}
