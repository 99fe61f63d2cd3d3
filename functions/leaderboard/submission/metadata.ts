/**
 * @module
 * The metadata that a caller can store with a score: one JSON value, stored as its `JSON.stringify` text. Whitespace is
 * dropped, and the last of several duplicate keys wins. Numbers are preserved as written (`http/exact-numbers.ts`).
 *
 * Validation stops as soon as there are more nodes than allowed bytes, so a body of several megabytes, or one nested a
 * million levels deep, costs no more than a small one.
 */
import { LIMITS } from "../../../shared/limits.ts";

export const METADATA_BYTES_MAX: number = LIMITS.metadataBytes;

/**
 * Maximum size of a board's metadata, in megabytes. It is stored in one record, and this is the record size limit that
 * Upstash enforces.
 */
export const BOARD_METADATA_MB_MAX = 100;

export type EncodedMetadata =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "too_large" }
  /** The value contains a number beyond the range of a double, such as 1e400. */
  | { readonly kind: "not_finite" };

/** `value` must come from JSON.parse. */
export function encodeMetadata(value: unknown): EncodedMetadata {
  const stack: unknown[] = [value];
  for (let nodes = 0; stack.length > 0; nodes += 1) {
    if (nodes > METADATA_BYTES_MAX) return { kind: "too_large" };
    const node = stack.pop();
    if (typeof node === "number" && !Number.isFinite(node)) return { kind: "not_finite" };
    if (typeof node !== "object" || node === null) continue;
    const children = Object.values(node);
    if (children.length > METADATA_BYTES_MAX) return { kind: "too_large" };
    stack.push(...children);
  }
  const text = JSON.stringify(value);
  const isTooLarge =
    text.length > METADATA_BYTES_MAX ||
    new TextEncoder().encode(text).byteLength > METADATA_BYTES_MAX;
  return isTooLarge ? { kind: "too_large" } : { kind: "text", text };
}
