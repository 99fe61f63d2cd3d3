/**
 * @module
 * What a caller may store with a score: one JSON value, kept as the text that JSON.stringify makes of it. So white
 * space is lost, and of several members with one name the last one stays. Numbers stay as they were written, see
 * `http/exact-metadata.ts`.
 *
 * The check stops as soon as there are more nodes than bytes are allowed. So a body of megabytes, or one that is
 * nested a million deep, costs no more than a small one.
 */
import { LIMITS } from "../../../shared/limits.ts";

export const METADATA_BYTES_MAX: number = LIMITS.metadataBytes;

/** Of a board, in megabytes: it is one record, and this is the largest that Upstash takes. Upstash enforces it. */
export const BOARD_METADATA_MB_MAX = 100;

export type EncodedMetadata =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "too_large" }
  /** It contains a number beyond the range of a double, such as 1e400. */
  | { readonly kind: "not_finite" };

/** `value` must come from JSON.parse. */
export function encodeMetadata(value: unknown): EncodedMetadata {
  const left: unknown[] = [value];
  for (let nodes = 0; left.length > 0; nodes += 1) {
    if (nodes > METADATA_BYTES_MAX) return { kind: "too_large" };
    const node = left.pop();
    if (typeof node === "number" && !Number.isFinite(node)) return { kind: "not_finite" };
    if (typeof node !== "object" || node === null) continue;
    const children = Object.values(node);
    if (children.length > METADATA_BYTES_MAX) return { kind: "too_large" };
    left.push(...children);
  }
  const text = JSON.stringify(value);
  const isTooLarge =
    text.length > METADATA_BYTES_MAX ||
    new TextEncoder().encode(text).byteLength > METADATA_BYTES_MAX;
  return isTooLarge ? { kind: "too_large" } : { kind: "text", text };
}
