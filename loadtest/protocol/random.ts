/**
 * @module
 * Random numbers that depend only on a seed and an index. The journeys derive each request from them, so the
 * verification can derive the same requests again.
 */

/**
 * Mixes three 32-bit numbers into one, like MurmurHash3. It uses no loops and no arrays, because the JavaScript engine of k6 is an
 * interpreter, and every request needs several draws.
 */
export function hash32(seed: number, index: number, salt = 0): number {
  let hash = seed ^ Math.imul(index, 0xcc9e2d51);
  hash = Math.imul((hash << 13) | (hash >>> 19), 5) + 0xe6546b64;
  hash ^= Math.imul(salt + 1, 0x1b873593);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Returns a uniform number in [0, 1), always the same for the same seed, index and salt. */
export const unit = (seed: number, index: number, salt = 0): number =>
  hash32(seed, index, salt) / 4_294_967_296;

/** Returns a stream of numbers in [0, 1): the n-th call gives `unit(seed, n)`. */
export function randomStream(seed: number): () => number {
  let draws = 0;
  return () => {
    draws += 1;
    return unit(seed, draws);
  };
}
