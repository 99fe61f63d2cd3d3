/**
 * @module
 * Computes the result of an increment. A counter is an ordinary value: a JSON number.
 */

import type { EntryContent, StoreEntry } from "../table/entry.ts";
import type { IncrementFailure } from "../write-results.ts";
import type { Increment, NewContent } from "../write-types.ts";

const JSON_NUMBER = /^\s*-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?\s*$/i;
const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

/** Stands for a counter whose value is not known yet. A counter never exceeds 25 bytes. */
export const COUNTER_PLACEHOLDER: NewContent = {
  type: "application/json",
  value: new Uint8Array(25),
};

type IncrementResult =
  { readonly value: number; readonly content: NewContent } | { readonly reason: IncrementFailure };

/**
 * Adds to a counter, and keeps its expiry if it has one. A counter that is already beyond a bound may move back toward it.
 * A sum that is too large to be exact counts as `not_a_number`.
 *
 * @param current null if the key is missing or has expired, which counts as 0
 */
export function applyIncrement(
  current: EntryContent | null,
  { by, min = -Infinity, max = Infinity, ttlMs }: Increment,
  nowMs: number,
): IncrementResult {
  const before = current === null ? 0 : parseNumber(current);
  if (!isSafe(before)) return { reason: "not_a_number" };
  const value = before + by;
  if ((by < 0 && value < min) || (by > 0 && value > max)) return { reason: "out_of_range" };
  if (!isSafe(value)) return { reason: "not_a_number" };
  const content = {
    type: "application/json",
    value: toBytes(value),
    ttlMs: current?.untilMs === undefined ? ttlMs : current.untilMs - nowMs,
  };
  return { value, content };
}

/** Shrinks an entry's value to the few bytes that `applyIncrement` needs to reach the same result. */
export function withNumberOnly(entry: StoreEntry): StoreEntry {
  const { content } = entry;
  return { ...entry, content: content && { ...content, value: toBytes(parseNumber(content)) } };
}

/** Returns NaN for anything but a JSON number. */
function parseNumber({ value }: EntryContent): number {
  const text = DECODER.decode(value);
  return JSON_NUMBER.test(text) ? Number(text) : Number.NaN;
}

const toBytes = (value: number) => new Uint8Array(ENCODER.encode(String(value)));
const isSafe = (value: number) => Math.abs(value) <= Number.MAX_SAFE_INTEGER;
