/**
 * @module
 * Computes the result of an increment. A counter is an ordinary value: a JSON number.
 */

import type { EntryContent } from "../table/entry.ts";
import type { NewContent, StoreIncrement } from "../write-types.ts";

const JSON_NUMBER = /^\s*-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?\s*$/i;
const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

export interface IncrementResult {
  /** The new value as JSON. */
  readonly sum: string;
  readonly content: NewContent;
}

/**
 * Adds to a counter, and keeps its expiry if it has one. Returns null if the value is not a number, or if the sum would be
 * too large to be exact.
 *
 * @param current null if the key is missing or has expired, which counts as 0
 */
export function applyIncrement(
  current: EntryContent | null,
  { by, ttlMs }: Pick<StoreIncrement, "by" | "ttlMs">,
  nowMs: number,
): IncrementResult | null {
  const text = current === null ? "0" : DECODER.decode(current.value);
  if (!JSON_NUMBER.test(text)) return null;
  const before = Number(text);
  if (Math.max(Math.abs(before), Math.abs(before + by)) > Number.MAX_SAFE_INTEGER) return null;
  const sum = String(before + by);
  const content = {
    type: "application/json",
    value: new Uint8Array(ENCODER.encode(sum)),
    ttlMs: current?.untilMs === undefined ? ttlMs : current.untilMs - nowMs,
  };
  return { sum, content };
}
