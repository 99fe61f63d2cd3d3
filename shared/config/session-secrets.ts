import { defineRule, type Rule } from "./read-binding.ts";

export interface SessionSecret {
  readonly kid: string;
  readonly secret: string;
}

/**
 * A key ID starts with a letter, because objects list integer-like keys first, which would change the order of the
 * secrets.
 */
const KID = /^[A-Za-z][A-Za-z0-9_-]{0,31}$/;
const SECRET = /^[\x21-\x7e]{32,256}$/;
/** Maximum number of secrets that are valid at the same time. */
const SECRETS_MAX = 8;

/** The value of SESSION_SECRETS: the secrets that sign session cookies, newest first. */
export const SESSION_SECRETS: Rule<readonly [SessionSecret, ...SessionSecret[]]> = defineRule(
  (value) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      return { message: "it must be an object that maps key ids to secrets" };
    }
    const secrets: SessionSecret[] = [];
    for (const [kid, secret] of Object.entries(value)) {
      if (typeof secret !== "string") return { path: [kid], message: "it must be a string" };
      if (!SECRET.test(secret)) {
        return { path: [kid], message: "it must be 32 to 256 characters without spaces" };
      }
      secrets.push({ kid, secret });
    }
    if (!secrets.every(({ kid }) => KID.test(kid))) {
      return {
        message: "a key id must be a letter followed by at most 31 characters of A-Z a-z 0-9 _ -",
      };
    }
    if (secrets.length > SECRETS_MAX) {
      return { message: `it must hold at most ${SECRETS_MAX} secrets` };
    }
    const [newest, ...older] = secrets;
    if (newest === undefined) return { message: "it must hold at least one secret" };
    return { data: [newest, ...older] };
  },
);
