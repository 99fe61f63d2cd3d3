/**
 * @module
 * Authentication by API key. The configuration has only the SHA-256 of each key. An isolate remembers a verified key for
 * `VERIFIED_TTL_MS`, because hashing costs time.
 */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import type { Keyring, Principal } from "../../runtime/keyring.ts";

/** RFC 6750 section 2.1, one credential. The scheme may have any case (RFC 9110 section 11.1). */
const BEARER = /^bearer +([A-Za-z0-9._~+/-]{1,512}=*)$/i;

export type Authentication =
  | { readonly kind: "known"; readonly principal: Principal }
  | { readonly kind: "missing" }
  | { readonly kind: "malformed" }
  | { readonly kind: "unknown" }
  /** The host app has not authenticated the caller (`mountable-routes.ts`). */
  | { readonly kind: "unauthenticated" };

/** Authenticates an `Authorization` header. Duplicate headers arrive joined by a comma, and count as malformed. */
export function authenticate(
  keyring: Keyring,
  header: string | undefined,
  nowMs: number,
): Authentication {
  if (header === undefined) return { kind: "missing" };
  const token = BEARER.exec(header)?.[1];
  if (token === undefined) return { kind: "malformed" };
  const cached = keyring.verified.get(token, nowMs);
  if (cached !== undefined) return { kind: "known", principal: cached };
  const principal = keyring.principals.get(bytesToHex(sha256(utf8ToBytes(token))));
  if (principal === undefined) return { kind: "unknown" };
  keyring.verified.set(token, principal, nowMs);
  return { kind: "known", principal };
}

const COMMON_MISTAKES: readonly (readonly [pattern: RegExp, advice: string])[] = [
  [/^(?:bearer)?$/i, "It has no key. Was a variable empty?"],
  [/^bearer +bearer\b/i, "It has the word Bearer twice. Remove one."],
  [/^bearer +["'\u0080-\uffff]/i, "Remove the quotes around the key."],
  [/^bearer +<.*>$/i, "Put your key in place of the text in angle brackets."],
  [
    /^bearer +\$/i,
    "It contains an unexpanded variable. A shell does not expand variables in single quotes.",
  ],
  [/\\[nr]$/, "Remove the line break (\\n) after the key."],
  [/,/, "It has more than one key. Send one."],
  [/^basic /i, "It has the scheme Basic, as `curl -u` sends it."],
  [/^[^ ]+$/, "The word Bearer is missing before the key."],
];

/**
 * Explains what is wrong with a malformed `Authorization` header. It never quotes the header, which may contain the
 * key.
 */
export function explainMalformedAuthorization(header: string): string {
  const mistake = COMMON_MISTAKES.find(([pattern]) => pattern.test(header));
  return mistake?.[1] ?? "It must have one key and nothing else.";
}
