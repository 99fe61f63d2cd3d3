/**
 * @module
 * Serializes messages as JSON, leaving the text of each payload unchanged.
 */

import { hasScope } from "../../../shared/config/scopes-and-tenants.ts";
import type { Call } from "../../http/endpoint.ts";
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

/** Payloads, keys and errors can hold users' data, so only a caller that may consume the messages sees them in a list. */
export function isRedactedFor({ principal, spec }: Call): boolean {
  return !hasScope(principal.scopes, "write", spec.operation);
}

export function serializeDeadLetter(letter: DeadLetter, isRedacted: boolean): string {
  const { id, partition, key, payload, deliveries, consumer, lastError } = letter;
  const listed = {
    id,
    partition,
    key,
    payload,
    deliveries,
    consumer,
    cause: "max_deliveries",
    lastError,
    permanent: letter.isPermanent || undefined,
    producedAt: letter.producedAtMs,
    diedAt: letter.diedAtMs,
  };
  return serializeListedMessage(listed, isRedacted);
}

export function serializeListedMessage(message: ListedMessage, isRedacted: boolean): string {
  const { id, partition, key, payload, ...details } = message;
  if (!isRedacted) return withRawPayload({ id, partition, key }, payload, details);
  const hidden = { key: null, payload: null, lastError: undefined, redacted: true };
  return JSON.stringify({ ...message, ...hidden });
}

function withRawPayload(head: object, payload: string, tail: object): string {
  return `${JSON.stringify(head).slice(0, -1)},"payload":${payload},${JSON.stringify(tail).slice(1)}`;
}
