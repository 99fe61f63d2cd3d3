/**
 * @module
 * Serializes messages as JSON, leaving the text of each payload unchanged.
 */

import { encodeReceipt } from "../identifiers/receipt.ts";
import { messageId, producedAtOf } from "../message-id.ts";
import type { Delivery } from "../poll.ts";
import type { DeadLetter } from "../redis/dead-letters/dead-letter-scripts.ts";

export function messagesText(messages: readonly Delivery[]): string {
  return `[${messages.map(messageText).join(",")}]`;
}

export function messageText(message: Delivery): string {
  const { partition, deliveries, key, payload, streamId } = message;
  const producedAt = producedAtOf(streamId);
  return around({ id: messageId(message), partition, key }, payload, {
    deliveries,
    receipt: encodeReceipt(message),
    producedAt,
  });
}

export function letterText(letter: DeadLetter): string {
  const { id, partition, key, payload, deliveries, consumer, producedAtMs, diedAtMs } = letter;
  const times = { producedAt: producedAtMs, diedAt: diedAtMs };
  return around({ id, partition, key }, payload, {
    deliveries,
    consumer,
    cause: "max_deliveries",
    lastError: letter.lastError,
    permanent: letter.isPermanent || undefined,
    ...times,
  });
}

function around(head: object, payload: string, tail: object): string {
  return `${JSON.stringify(head).slice(0, -1)},"payload":${payload},${JSON.stringify(tail).slice(1)}`;
}
