/**
 * @module
 * Validates a submitted score and converts it to its storable form.
 */

import { isScore, SCORE_MAX } from "../score-encoding.ts";
import { encodeMetadata, METADATA_BYTES_MAX } from "./metadata.ts";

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
