/**
 * @module
 * Turns the body of a produce request into messages, and what became of them into a reply.
 */
import { type MessagePosition, messageId } from "../message-id.ts";
import type { NewMessage } from "../produce.ts";
import { PAYLOAD_BYTES_MAX } from "./message-schema.ts";
import { payloadTexts } from "./raw-payloads.ts";

interface GivenMessage {
  readonly key?: string | undefined;
  readonly delayMs?: number | undefined;
}

export type ReadMessages =
  | { readonly kind: "messages"; readonly messages: readonly NewMessage[] }
  /** `at` is the place of the first payload that is too large. */
  | { readonly kind: "too_large"; readonly at: string };

/** `json` is the text from which `body` was parsed. */
export function newMessages(
  body: GivenMessage & { readonly messages?: readonly GivenMessage[] | undefined },
  json: string,
): ReadMessages {
  const given = body.messages ?? [body];
  const payloads = payloadTexts(json);
  const messages = given.map(({ key, delayMs = 0 }, which) => ({
    key: key ?? null,
    payload: payloads[which] ?? "null",
    delayMs,
  }));
  const large = messages.findIndex(({ payload }) => isTooLarge(payload));
  if (large < 0) return { kind: "messages", messages };
  const at = body.messages === undefined ? "body.payload" : `body.messages.${large}.payload`;
  return { kind: "too_large", at };
}

function isTooLarge(text: string): boolean {
  if (text.length > PAYLOAD_BYTES_MAX) return true;
  // A UTF-16 unit takes at most three bytes of UTF-8.
  if (text.length * 3 <= PAYLOAD_BYTES_MAX) return false;
  return new TextEncoder().encode(text).byteLength > PAYLOAD_BYTES_MAX;
}

export function sentReply(place: MessagePosition) {
  return { id: messageId(place), partition: place.partition };
}

/** Of a message that waits until it is due. `streamId` has that time, and the message's number in the topic. */
export function delayedReply({ partition, streamId }: MessagePosition) {
  const [dueMs, number] = streamId.split("-");
  return { id: `delayed-${number}-${partition}`, partition, deliverAt: Number(dueMs) };
}
