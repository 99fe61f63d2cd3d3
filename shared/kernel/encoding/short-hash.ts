import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";

const HASH_BYTES = 16;
const ENCODER = new TextEncoder();

/**
 * Returns the first 16 bytes of SHA-256 as hex: compact enough to store by the million, yet still collision-resistant.
 */
export function shortHash(text: string): string {
  return bytesToHex(sha256(ENCODER.encode(text)).subarray(0, HASH_BYTES));
}

/**
 * Equal to `shortHash`, but computed by the Workers runtime, which is many times faster for a long text. A short text
 * takes the same path, or its write would overtake a long one that started before it.
 */
export async function shortHashAsync(text: string): Promise<string> {
  // Node hashes on other threads, which would reorder parallel calls and keep them from sharing a request.
  if (!("WebSocketPair" in globalThis)) return shortHash(text);
  const digest = await crypto.subtle.digest("SHA-256", ENCODER.encode(text));
  return bytesToHex(new Uint8Array(digest, 0, HASH_BYTES));
}
