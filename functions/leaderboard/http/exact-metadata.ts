/**
 * @module
 * Preserves numbers in metadata exactly as they were sent, such as the long ids that game platforms give to players.
 */
import { mayChangeNumbers, parseExactly } from "../../../shared/kernel/json/lossless-numbers.ts";
import type { SubmissionInput } from "../submission/submission.ts";

/**
 * Replaces the submissions' metadata with an exact parse of the body, which is one submission or an object with several
 * in `scores`.
 */
export function withExactMetadata(
  submissions: readonly SubmissionInput[],
  bodyText: string,
): readonly SubmissionInput[] {
  const hasMetadata = submissions.some(({ metadata }) => metadata !== undefined);
  if (!hasMetadata || !mayChangeNumbers(bodyText)) return submissions;
  const body = parseExactly(bodyText, Number.isFinite) as SubmissionInput & {
    scores?: readonly SubmissionInput[];
  };
  const sent = body.scores ?? [body];
  return submissions.map((submission, index) => ({
    ...submission,
    metadata: sent[index]?.metadata,
  }));
}

/** Parses the `metadata` field of a body without rounding its numbers. */
export function parseExactMetadata(bodyText: string): unknown {
  return (parseExactly(bodyText, Number.isFinite) as { readonly metadata?: unknown }).metadata;
}
