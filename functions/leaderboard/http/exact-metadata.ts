/**
 * @module
 * Preserves numbers in metadata exactly as they were sent, such as the long ids that game platforms give to players.
 */
import { mayChangeNumbers, parseExactly } from "../../../shared/kernel/json/lossless-numbers.ts";
import type { GivenSubmission } from "../submission/submission.ts";

/**
 * Replaces the submissions' metadata with an exact parse of the body, which is one submission or an object with several
 * in `scores`.
 */
export function withExactMetadata(
  given: readonly GivenSubmission[],
  bodyText: string,
): readonly GivenSubmission[] {
  const hasMetadata = given.some(({ metadata }) => metadata !== undefined);
  if (!hasMetadata || !mayChangeNumbers(bodyText)) return given;
  const body = parseExactly(bodyText, Number.isFinite) as GivenSubmission & {
    scores?: readonly GivenSubmission[];
  };
  const sent = body.scores ?? [body];
  return given.map((submission, which) => ({ ...submission, metadata: sent[which]?.metadata }));
}

/** Parses the `metadata` field of a body without rounding its numbers. */
export function exactMetadata(bodyText: string): unknown {
  return (parseExactly(bodyText, Number.isFinite) as { readonly metadata?: unknown }).metadata;
}
