import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";

export const HASH_BYTES = 16;
const ENCODER = new TextEncoder();

/**
 * Returns the first 16 bytes of SHA-256 as hex: compact enough to store by the million, yet still collision-resistant.
 */
export function shortHash(text: string): string {
  return bytesToHex(sha256(ENCODER.encode(text)).subarray(0, HASH_BYTES));
}
