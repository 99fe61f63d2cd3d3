/**
 * @module
 * A receipt, with which a consumer acknowledges a message. It holds the message's position and the nonce of its
 * delivery. Every delivery, `nack` and reassignment changes the nonce, so a receipt is valid for only one delivery.
 *
 *     1.<partition>.<stream id>.<nonce>
 */
import type { MessagePosition } from "./message-id.ts";

export interface Receipt extends MessagePosition {
  readonly nonce: string;
}

/** `stale`: the message has since been redelivered. `gone`: it was acknowledged or is a dead letter. */
export type ReceiptStatus = "ok" | "stale" | "gone";

const RECEIPT = /^1\.(\d{1,2})\.(\d{1,15}-\d{1,15})\.([A-Za-z0-9_-]{16,64})$/;

export function encodeReceipt({ partition, streamId, nonce }: Receipt): string {
  return `1.${partition}.${streamId}.${nonce}`;
}

/** Returns null for text that `encodeReceipt` cannot have produced. */
export function decodeReceipt(text: string): Receipt | null {
  const [, partition, streamId, nonce] = RECEIPT.exec(text) ?? [];
  if (streamId === undefined || nonce === undefined) return null;
  return { partition: Number(partition), streamId, nonce };
}
