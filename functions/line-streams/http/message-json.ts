/**
 * @module
 * Serializes messages as JSON, leaving the text of each payload unchanged.
 */

import { parseProducedAt } from "../identifiers/message-id.ts";
import { encodeReceipt } from "../identifiers/receipt.ts";
import type { ListedMessage } from "../listings.ts";
import type { Delivery } from "../poll.ts";
import type { DeadLetter } from "../redis/dead-letters/dead-letter-scripts.ts";

export function serializeMessages(messages: readonly Delivery[]): string {
  return `[${messages.map(serializeMessage).join(",")}]`;
}

export function serializeMessage(message: Delivery): string {
  const { id, partition, deliveries, key, payload, streamId } = message;
  const producedAt = parseProducedAt(streamId);
  return withRawPayload({ id, partition, key }, payload, {
    deliveries,
    receipt: encodeReceipt(message),
    producedAt,
  });
}

export function serializeDeadLetter(letter: DeadLetter): string {
  const { id, partition, key, payload, deliveries, consumer, producedAtMs, diedAtMs } = letter;
  const times = { producedAt: producedAtMs, diedAt: diedAtMs };
  return withRawPayload({ id, partition, key }, payload, {
    deliveries,
    consumer,
    cause: "max_deliveries",
    lastError: letter.lastError,
    permanent: letter.isPermanent || undefined,
    ...times,
  });
}

export function serializeListedMessage(message: ListedMessage): string {
  const { id, partition, key, payload, ...details } = message;
  return withRawPayload({ id, partition, key }, payload, details);
}

function withRawPayload(head: object, payload: string, tail: object): string {
  return `${JSON.stringify(head).slice(0, -1)},"payload":${payload},${JSON.stringify(tail).slice(1)}`;
}
