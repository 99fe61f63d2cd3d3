/**
 * @module
 * The settings of the session cookie: its domain and its signing secrets.
 */
import { asRecord } from "../kernel/as-record.ts";
import { defineRule, type Rule, type Setting, textSetting } from "./read-binding.ts";

/**
 * Browsers ignore a leading dot, but it is customary. The last label must start with a letter, which rules out IP
 * addresses.
 */
const DOMAIN = /^\.?((?:[a-z0-9-]+\.)+[a-z][a-z0-9-]*)$/;

const CookieDomain = /* @__PURE__ */ defineRule<string>((value) => {
  const data = DOMAIN.exec(String(value).toLowerCase())?.[1];
  return data ? { data } : { message: "it must be a domain such as shop.example" };
});

/**
 * `SESSION_COOKIE_DOMAIN`: the domain whose subdomains share the session cookie.
 */
export function readCookieDomain(env: unknown): Setting<string> {
  return textSetting(asRecord(env), "SESSION_COOKIE_DOMAIN", CookieDomain);
}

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
