/**
 * @module
 * A bloom filter rules out most keys that are not in a table, and never excludes a key that is (Bloom, "Space/Time
 * Trade-offs in Hash Coding with Allowable Errors", 1970).
 *
 * The bits of a key are computed from two hashes (Dillinger and Manolios, "Bloom Filters in Probabilistic
 * Verification", 2004: double hashing with a cubic term). The result is measurably as good as with independent hashes.
 *
 *     format: a bit array, with the lowest bit of each byte first
 */
import { hash64 } from "./hash64.ts";

const BITS_PER_KEY = 10;
/** The optimal number of probes for 10 bits per key: 10 ln 2. */
const PROBES = 7;

/** The expected false positive rate, about 0.8%. */
export const FALSE_POSITIVE_RATE = (1 - Math.exp(-PROBES / BITS_PER_KEY)) ** PROBES;

export function bloomFilter(keys: readonly string[]): Uint8Array<ArrayBuffer> {
  const filter = new Uint8Array(Math.max(8, Math.ceil((keys.length * BITS_PER_KEY) / 8)));
  for (const key of keys) {
    visit(filter, key, (byte, bit) => {
      filter[byte] = (filter[byte] ?? 0) | bit;
      return true;
    });
  }
  return filter;
}

/** False when the key is certainly not in the table. */
export function mayContain(filter: Uint8Array, key: string): boolean {
  return visit(filter, key, (byte, bit) => ((filter[byte] ?? 0) & bit) !== 0);
}

/** Calls `visitor` for each of a key's bits, until it returns false. */
function visit(
  filter: Uint8Array,
  key: string,
  visitor: (byte: number, bit: number) => boolean,
): boolean {
  const bits = filter.length * 8;
  const { high, low } = hash64(key);
  let [hash, step] = [high, low];
  for (let probe = 0; probe < PROBES; probe += 1) {
    const bit = hash % bits;
    if (!visitor(bit >>> 3, 1 << (bit & 7))) return false;
    hash = (hash + step) >>> 0;
    step = (step + probe + 1) >>> 0;
  }
  return true;
}
