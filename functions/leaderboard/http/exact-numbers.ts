/**
 * @module
 * Handles the numbers in a request body that `JSON.parse` would round, by going back to the body's source text.
 *
 * Numbers in metadata, such as the long player ids of game platforms, are preserved exactly. Scores that only became
 * integers by rounding, such as 9007199254740990.5 and 1e-400, are detected so that they can be rejected.
 */

import { exceedsValues } from "../../../shared/kernel/json/exceeds-values.ts";
import { mayChangeNumbers, parseExactly } from "../../../shared/kernel/json/lossless-numbers.ts";
import { trimEnd } from "../../../shared/kernel/trim.ts";
import { METADATA_BYTES_MAX, type SubmissionInput } from "../submission.ts";

/** The reviver's third argument (ECMA-262, JSON.parse source text access). */
interface ReviverContext {
  readonly source?: string;
}

const FRACTION_OR_EXPONENT = /\d[.eE]/;

/**
 * Returns the indexes of the submissions whose score was not sent as an integer.
 *
 * @param bodyText one submission, or an object with several in `scores`. Its shape must already be validated
 */
export function findNonIntegerScores(bodyText: string): number[] {
  if (!FRACTION_OR_EXPONENT.test(bodyText)) return [];
  const sourceTexts = new Map<unknown, string>();
  const body = JSON.parse(
    bodyText,
    function (this: unknown, key, value: unknown, context?: ReviverContext) {
      if (key === "score" && context?.source !== undefined) sourceTexts.set(this, context.source);
      return value;
    },
  ) as { readonly scores?: readonly unknown[] };
  const submissions = body.scores ?? [body];
  return submissions.flatMap((submission, index) =>
    isIntegerLiteral(sourceTexts.get(submission) ?? "0") ? [] : [index],
  );
}

/** Whether the text of a JSON number denotes an integer, as `1.50e1` does. */
export function isIntegerLiteral(number: string): boolean {
  const [, whole = "", fraction = "", exponent = "0"] =
    /^-?(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(number) ?? [];
  const digits = trimEnd(whole + fraction, "0");
  const trailingZeros = whole.length + fraction.length - digits.length;
  return digits === "" || Number(exponent) + trailingZeros >= fraction.length;
}

/**
 * Replaces the submissions' metadata with an exact parse of the body, which is one submission or an object with several
 * in `scores`.
 */
export function withExactMetadata(
  submissions: readonly SubmissionInput[],
  bodyText: string,
): readonly SubmissionInput[] {
  const hasMetadata = submissions.some(({ metadata }) => metadata !== undefined);
  const willBeRejected = submissions.some(({ metadata }) => isFarTooLarge(metadata));
  if (!hasMetadata || willBeRejected || !mayChangeNumbers(bodyText)) return submissions;
  const body = parseExactly(bodyText, Number.isFinite) as SubmissionInput & {
    scores?: readonly SubmissionInput[];
  };
  const exactSubmissions = body.scores ?? [body];
  return submissions.map((submission, index) => ({
    ...submission,
    metadata: exactSubmissions[index]?.metadata,
  }));
}

/** Returns the `metadata` field of a body without rounding its numbers. */
export function parseExactMetadata(rounded: unknown, bodyText: string): unknown {
  if (isFarTooLarge(rounded)) return rounded;
  return (parseExactly(bodyText, Number.isFinite) as { readonly metadata?: unknown }).metadata;
}

/** Such metadata is rejected however its numbers are written, and an exact parse of it could take seconds. */
const isFarTooLarge = (metadata: unknown) => exceedsValues(metadata, METADATA_BYTES_MAX);
