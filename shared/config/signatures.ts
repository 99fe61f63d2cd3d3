/**
 * @module
 * Signs strings with a secret from SESSION_SECRETS, so that they can be verified without querying a store.
 */
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { utf8ToBytes } from "@noble/hashes/utils.js";
import { toBase64Url } from "../kernel/encoding/base64.ts";
import type { SessionSecret } from "./session-settings.ts";

export function findSecret(secrets: readonly SessionSecret[], kid: string): string | null {
  return secrets.find((secret) => secret.kid === kid)?.secret ?? null;
}

/**
 * Computes HMAC-SHA-256 as base64url. Callers start `text` with its purpose, so that a MAC for one purpose is never
 * valid for another.
 */
export function mac(secret: string, text: string): string {
  return toBase64Url(hmac(sha256, utf8ToBytes(secret), utf8ToBytes(text)));
}

/** Compares in constant time, so that timing does not reveal how many characters of a guess are correct. */
export function isTimingSafeEqual(a: string, b: string): boolean {
  if (a.length !== b.length) return false;
  let difference = 0;
  for (let i = 0; i < a.length; i += 1) difference |= a.charCodeAt(i) ^ b.charCodeAt(i);
  return difference === 0;
}
