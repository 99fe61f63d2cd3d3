import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import { roundedJson } from "../../../shared/kernel/json/lossless-numbers.ts";
import type { Submission } from "../submission/submission.ts";

/** Members that are stored as they are: short, and without a space. Part of the stored format, so not `PLAIN_NAME`. */
const PLAIN_MEMBER = /^[A-Za-z0-9._~:@-]{1,128}$/;

/**
 * Tells one submit from another with the same idempotency key. Contains no space. It is stored for a day with every
 * submit, so it is short: a single score of a member with a plain name as text, everything else as a hash.
 */
export function fingerprint(submissions: readonly Submission[]): string {
  const [first] = submissions;
  const isShort = first !== undefined && submissions.length === 1 && first.metadata === null;
  if (isShort && PLAIN_MEMBER.test(first.member)) return `${first.member}=${first.score}`;
  return shortHash(
    submissions
      .map(
        ({ member, score, metadata }) =>
          `${escaped(member)} ${score} ${metadata === null ? "" : roundedJson(metadata)}`,
      )
      .join("\n"),
  );
}

/** So that a space always ends the member. */
function escaped(member: string): string {
  return member.replaceAll("%", "%25").replaceAll(" ", "%20");
}
