/** @module A message as a topic's `send` and a store's `batch` take it. */

/** @inline */
// biome-ignore lint/style/noRestrictedGlobals: a type, which does not read the clock
type Time = Date | string | number;

export interface OutgoingMessage<Payload = unknown> {
  /** Up to 64 KiB of JSON. */
  payload: Payload;
  /** Messages with the same key go to the same partition, in order. */
  key?: string;
  /** How long to wait before groups receive the message. At most 366 days. Backups omit all messages, even delayed ones. Default: 0. */
  delayMs?: number | undefined;
  /** Instead of `delayMs`: when groups receive it, as a `Date`, ISO 8601 or Unix milliseconds. A past time means now. */
  deliverAt?: Time;
  /** A received or listed message cannot be sent as it is. Pick its `payload` and `key`. */
  id?: never;
}
