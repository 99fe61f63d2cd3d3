/**
 * @module
 * A 64-bit hash of a byte string, as two halves. Never change it: the bloom filters on disk depend on it. 32
 * bits are not enough for a filter of many keys, because two keys with the same hash share all their bits.
 *
 * It runs two hashes similar to FNV-1a side by side, and mixes them with the finalizer of MurmurHash3.
 */
export interface Hash64 {
  readonly high: number;
  readonly low: number;
}

export function hash64(key: string): Hash64 {
  let [a, b] = [0x811c9dc5, 0x9747b28c ^ key.length];
  for (let at = 0; at < key.length; at += 1) {
    const byte = key.charCodeAt(at);
    a = Math.imul(a ^ byte, 0x01000193);
    b = Math.imul(b ^ byte, 0x5bd1e995);
    b ^= b >>> 15;
  }
  const high = finalizeHash(a ^ finalizeHash(b));
  return { high, low: finalizeHash(b + high) };
}

function finalizeHash(value: number): number {
  let hash = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
