/**
 * @module
 * A mark says whether a shard owns a slot. It is stored beside the data, and every script checks it in the same step in
 * which it reads or writes. So a Worker with a stale shard map is rejected.
 *
 *     <epoch> <state>
 *
 * A slot without a mark is rejected: a database that lost its data never responds as if the keys did not exist. So is a
 * mark that is older than the map says (`since`): another database has taken over, after a promotion or an accepted loss.
 */

/**
 * - `own`: this shard serves reads and writes.
 * - `fenced`: this shard owned the slot and still has all its records, but refuses requests.
 * - `importing`: the records are being copied to this shard.
 * - `gone`: the records are being deleted, or are deleted.
 */
export type MarkState = "own" | "fenced" | "importing" | "gone";

export interface Mark {
  /** Every new mark gets a higher epoch. Only a mark with a higher epoch can replace this one. */
  readonly epoch: number;
  readonly state: MarkState;
}

/** Null when the text is empty, because the slot has no mark. */
export function parseMark(text: string): Mark | null {
  const [, epoch, state] = /^(\d+) (own|fenced|importing|gone)$/.exec(text) ?? [];
  return state === undefined ? null : { epoch: Number(epoch), state: state as MarkState };
}
