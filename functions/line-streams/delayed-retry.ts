/**
 * @module
 * Recognises the retry of a delayed send whose delay was computed again, as in `delayMs: dueAt - Date.now()`.
 *
 * The fingerprint of a send covers its delays, so such a retry does not match. The stored result shows which delays the
 * first send had. The retry is the same send if it matches with those, and does not request a different time.
 */
import { shortHash } from "../../shared/kernel/encoding/short-hash.ts";
import type { MessagePosition } from "./message-id.ts";

/** A recomputed delay only shrinks, except for the difference between two senders' clocks. */
const GROWTH_MS_MAX = 1_000;
/** The first send's due time is late by however long its request took. A retry may ask for this much earlier. */
const EARLIER_MS_MAX = 30_000;

export interface NewMessage {
  readonly key: string | null;
  /** JSON text. */
  readonly payload: string;
  /** How long it waits before any group receives it. Default: 0. */
  readonly delayMs?: number;
  /** Instead of `delayMs`: when it is due, by the store's clock. */
  readonly deliverAtMs?: number | undefined;
}

/** What the store remembers of a delayed send. */
export interface EarlierSend {
  readonly fingerprint: string;
  /** Each `streamId` begins with the message's due time. */
  readonly places: readonly MessagePosition[];
  /** Its longest `delayMs`. */
  readonly longestDelayMs: number;
  readonly isCancelled: boolean;
  /** The store's time when it returned this. */
  readonly nowMs: number;
}

export function isDelayed(messages: readonly NewMessage[]): boolean {
  return messages.some(({ delayMs = 0, deliverAtMs }) => delayMs > 0 || deliverAtMs !== undefined);
}

/** Stored with the result of a send, so it must never change for the same messages. */
export function fingerprintOf(messages: readonly NewMessage[]): string {
  const hasDelays = isDelayed(messages);
  const parts = messages.map(({ key, payload, delayMs = 0, deliverAtMs }) => {
    if (!hasDelays) return [key, payload];
    return [key, payload, deliverAtMs === undefined ? delayMs : `@${deliverAtMs}`];
  });
  return shortHash(JSON.stringify(parts));
}

export function isRetryOf(earlier: EarlierSend, messages: readonly NewMessage[]): boolean {
  const dueAtMs = (which: number) => Number.parseInt(earlier.places[which]?.streamId ?? "", 10);
  const relative = messages.flatMap(({ deliverAtMs }, which) =>
    deliverAtMs === undefined ? dueAtMs(which) : [],
  );
  const sentAtMs = Math.max(...relative) - earlier.longestDelayMs;
  const original = messages.map((message, which) => ({
    ...message,
    delayMs: dueAtMs(which) - sentAtMs,
  }));
  const isSameTime = ({ delayMs = 0, deliverAtMs }: NewMessage, which: number) =>
    deliverAtMs !== undefined ||
    (sentAtMs + delayMs < dueAtMs(which) + GROWTH_MS_MAX &&
      earlier.nowMs + delayMs >= dueAtMs(which) - EARLIER_MS_MAX);
  return fingerprintOf(original) === earlier.fingerprint && messages.every(isSameTime);
}
