/**
 * @module
 * The id of a server-sent event. A reconnecting consumer sends it back, which identifies what the consumer has missed.
 * The id holds the time and nonce of the delivery, and the messages that were claimed in the same fetch but not yet
 * sent.
 *
 *     1.<claimedAtMs>.<nonce>.<partition>:<stream id>,…
 */
import type { MessagePosition } from "../message-id.ts";

export interface EventId {
  /** When the messages were claimed, by the store's clock. */
  readonly claimedAtMs: number;
  readonly nonce: string;
  readonly unsent: readonly MessagePosition[];
}

const EVENT_ID_CHARACTERS_MAX = 2_048;

const EVENT_ID = /^1\.(\d{1,15})\.([A-Za-z0-9_-]{16,64})\.((?:\d{1,2}:\d{1,15}-\d{1,15},)*)$/;

export function encodeEventId({ claimedAtMs, nonce, unsent }: EventId): string {
  const rest = unsent.map(({ partition, streamId }) => `${partition}:${streamId},`).join("");
  return `1.${claimedAtMs}.${nonce}.${rest}`;
}

/** Returns null for text that `encodeEventId` cannot have produced. */
export function decodeEventId(text: string): EventId | null {
  if (text.length > EVENT_ID_CHARACTERS_MAX) return null;
  const [, claimedAt, nonce, rest] = EVENT_ID.exec(text) ?? [];
  if (nonce === undefined || rest === undefined) return null;
  const unsent = rest
    .split(",")
    .filter((position) => position !== "")
    .map((position) => {
      const [partition, streamId = ""] = position.split(":");
      return { partition: Number(partition), streamId };
    });
  return { claimedAtMs: Number(claimedAt), nonce, unsent };
}
