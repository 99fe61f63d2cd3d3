/**
 * @module
 * Tokens: the secret part of a cookie, 256 bits.
 *
 * The store keeps only a token's hash. Two callers need a token to be issued again: one that retries a creation, and
 * one that still sends the token's predecessor. Such a token is derived from a signing secret and from what the caller
 * sent, so it need not be stored.
 */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import { mac } from "../../shared/config/signatures.ts";

/** The length of 256 bits as base64url. */
export const TOKEN_CHARACTERS = 43;
const ENCODER = new TextEncoder();

/** Returns the hash that the store keeps in place of the token. */
export function tokenHash(token: string): string {
  return bytesToHex(sha256(ENCODER.encode(token)));
}

/** The token that follows `token` when a Worker rotates it with `secret`. */
export function deriveSuccessor(token: string, secret: string): string {
  return mac(secret, `session-successor\n${token}`);
}

/**
 * Derives the first token of a session that was created with an idempotency key. `nonce` comes from the first request
 * with that key.
 */
export function deriveInitialToken(
  secret: string,
  creation: { readonly idempotencyKey: string; readonly nonce: string },
): string {
  return mac(secret, `session-created\n${creation.idempotencyKey}\n${creation.nonce}`);
}
