/**
 * @module
 * Where the consumer loop gets its messages, and reports what became of them.
 */

import type { Problem } from "../../problem.ts";

/** A delivered message. */
export type Message = {
  /** Unique within the topic, and the same for each redelivery, also after a redrive. */
  id: string;
  /** Its partition, from 0. */
  partition: number;
  /** The key that it was sent with, or `null`. */
  key: string | null;
  /** The JSON that was sent. */
  payload: unknown;
  /** Starts at 1. */
  deliveries: number;
  /** Opaque, and valid for this delivery only. */
  receipt: string;
  /** When it entered the topic, in Unix milliseconds. */
  producedAt: number;
};

/** The status of each receipt in an `ack` or `extend`, or why the whole request failed. */
export interface ReceiptResults {
  readonly data?:
    | { readonly results: readonly { readonly receipt: string; readonly status: string }[] }
    | undefined;
  readonly error?: Problem | undefined;
}

export interface MessageSource {
  /**
   * Waits for up to `max` messages. After an empty result, the loop polls again with its current capacity.
   * `stopSignal` prevents further requests, and `signal` cancels the one that is in flight.
   */
  poll(
    max: number,
    signals: { signal: AbortSignal; stopSignal: AbortSignal },
  ): Promise<readonly Message[]>;
  ack(receipts: readonly string[]): Promise<ReceiptResults>;
  /** Reports what a handler threw, and returns its message to the group. Resolves to an error for the loop to report, or null. */
  nack(message: Message, thrown: unknown, stopSignal: AbortSignal): Promise<Error | null>;
  /** Restarts the visibility timeouts. */
  extend(
    receipts: readonly string[],
    limits: { deadlineMs: number; signal: AbortSignal },
  ): Promise<ReceiptResults>;
  /** Sets the messages that another thread extends while a handler blocks the event loop. */
  extendInBackground?(receipts: readonly string[]): void;
  /** Removes the consumer from its group once the loop has ended. */
  leave?(hasSettledAll: boolean): Promise<unknown>;
}

/** Whether an `ack` or `extend` succeeded for this receipt. */
export function isOk(data: ReceiptResults["data"], receipt: string): boolean {
  return (
    data?.results.some((result) => result.receipt === receipt && result.status === "ok") ?? false
  );
}
