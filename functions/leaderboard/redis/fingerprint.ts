import { shortHash } from "../../../shared/kernel/encoding/short-hash.ts";
import { roundedJson } from "../../../shared/kernel/json/lossless-numbers.ts";
import type { Submission } from "../submission/submission.ts";

/**
 * Members that can be stored verbatim, because they are short and contain no space. This is part of the stored format,
 * so it must not follow changes to `PLAIN_NAME`.
 */
const PLAIN_MEMBER = /^[A-Za-z0-9._~:@-]{1,128}$/;

/**
 * Distinguishes different submits that use the same idempotency key. Contains no space. A fingerprint is stored for a
 * day with every submit, so it is short: plain text for a single score of a member with a plain name, and a hash
 * otherwise.
 */
export function fingerprint(submissions: readonly Submission[]): string {
  const [first] = submissions;
  const isShort = first !== undefined && submissions.length === 1 && first.metadata === null;
  if (isShort && PLAIN_MEMBER.test(first.member)) return `${first.member}=${first.score}`;
  return shortHash(
    submissions
      .map(
        ({ member, score, metadata }) =>
          `${escapeMember(member)} ${score} ${metadata === null ? "" : roundedJson(metadata)}`,
      )
      .join("\n"),
  );
}

/** Escapes spaces, so that a space always marks the end of the member. */
function escapeMember(member: string): string {
  return member.replaceAll("%", "%25").replaceAll(" ", "%20");
}
