/**
 * @module
 * A mark records whether a shard owns a slot, in the form `<epoch> <state>`. It is stored beside the data, and every
 * script checks it atomically with its read or write. A Worker with a stale shard map is therefore rejected.
 *
 * Requests for a slot without a mark are rejected, so a database that has lost its data never reports its keys as
 * missing. Requests are also rejected if the mark is older than the map's `since`, because another database has then
 * taken over, after a promotion or an accepted loss.
 */

/**
 * - `own`: this shard serves reads and writes.
 * - `fenced`: this shard owned the slot and still has all its records, but rejects requests.
 * - `importing`: the records are being copied to this shard.
 * - `gone`: the records are being deleted, or are deleted.
 */
export type MarkState = "own" | "fenced" | "importing" | "gone";

export interface Mark {
  /** Every new mark gets a higher epoch. Only a mark with a higher epoch can replace this one. */
  readonly epoch: number;
  readonly state: MarkState;
}

/** Parses a mark. Returns null for an empty string, which means that the slot has no mark. */
export function parseMark(text: string): Mark | null {
  const [, epoch, state] = /^(\d+) (own|fenced|importing|gone)$/.exec(text) ?? [];
  return state === undefined ? null : { epoch: Number(epoch), state: state as MarkState };
}
