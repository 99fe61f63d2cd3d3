/**
 * @module
 * Validates a submitted score and converts it to its storable form.
 */

import { fitsInUtf8 } from "../../shared/kernel/encoding/utf8-size.ts";
import { LIMITS } from "../../shared/limits.ts";
import { isScore, SCORE_MAX } from "./score-encoding.ts";

export interface Submission {
  readonly member: string;
  /** An integer within ±`SCORE_MAX`, never -0. */
  readonly score: number;
  /** JSON text, or null to keep the stored metadata. */
  readonly metadata: string | null;
}

export interface SubmissionInput {
  readonly member: string;
  readonly score: number;
  readonly metadata?: unknown;
}

/** The reason why a submission is rejected. `at` names the field. */
export interface InvalidSubmission {
  readonly kind: "score_range" | "metadata_too_large" | "bad_metadata";
  readonly at: string;
  readonly message: string;
}

export function validateSubmission(input: SubmissionInput): Submission | InvalidSubmission {
  const { member, score } = input;
  if (!isScore(score)) {
    const message = `must be an integer from -${SCORE_MAX} to ${SCORE_MAX}`;
    return { kind: "score_range", at: "score", message };
  }
  const metadata = input.metadata === undefined ? null : validateMetadata(input.metadata);
  if (typeof metadata === "object" && metadata !== null) return metadata;
  return { member, score: score + 0, metadata };
}

/** How far ahead of the Worker's clock the time of a score may be, to allow for the caller's clock skew. */
export const AHEAD_MINUTES_MAX = 5;

/** Returns why a score cannot have been earned at this time, or null. */
export function findTimeProblem(atMs: number, nowMs: number): string | null {
  // A `Date` that was built from seconds arrives as a valid string if it has passed through JSON, as in a queue.
  const looksLikeSeconds = atMs >= 1e9 && atMs < 1e10;
  if (looksLikeSeconds) return "must be a time computed from milliseconds, not from seconds";
  const isTooLate = atMs > nowMs + AHEAD_MINUTES_MAX * 60_000;
  return isTooLate ? `must be at most ${AHEAD_MINUTES_MAX} minutes in the future` : null;
}

/** Validates metadata, and returns the JSON text to store. */
export function validateMetadata(input: unknown): string | InvalidSubmission {
  const metadata = encodeMetadata(input);
  switch (metadata.kind) {
    case "text":
      return metadata.text;
    case "too_large":
      return {
        kind: "metadata_too_large",
        at: "metadata",
        message: `must be at most ${METADATA_BYTES_MAX} bytes long as JSON`,
      };
    case "not_finite":
      return {
        kind: "bad_metadata",
        at: "metadata",
        message: "must not contain a number beyond the range of a 64-bit float, such as 1e400",
      };
  }
}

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

/**
 * Encodes the metadata of a score, which must be a value from `JSON.parse`, as its `JSON.stringify` text. Whitespace is
 * dropped, and the last of several duplicate keys wins. Numbers are preserved as written (`http/exact-numbers.ts`).
 *
 * Validation stops as soon as there are more nodes than allowed bytes, so a body of several megabytes, or one nested a
 * million levels deep, costs no more than a small one.
 */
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
  return fitsInUtf8(text, METADATA_BYTES_MAX) ? { kind: "text", text } : { kind: "too_large" };
}
