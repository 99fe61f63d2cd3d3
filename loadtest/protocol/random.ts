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
export const uniformRandom = (seed: number, index: number, salt = 0): number =>
  hash32(seed, index, salt) / 4_294_967_296;

/** Returns a stream of numbers in [0, 1): the n-th call gives `uniformRandom(seed, n)`. */
export function randomStream(seed: number): () => number {
  let draws = 0;
  return () => {
    draws += 1;
    return uniformRandom(seed, draws);
  };
}

/** YCSB's `ZIPFIAN_CONSTANT` (brianfrankcooper/YCSB, ZipfianGenerator). */
const ZIPF_EXPONENT = 0.99;

/**
 * Returns a function that maps a uniform number in [0, 1) to a Zipf-distributed rank in [0, size), so that a few keys
 * are hot, as in real traffic. By default, the probability of rank r is proportional to 1 / r^0.99. With 1,000 keys,
 * the hottest key gets 13% of the requests, and the hottest tenth get 69%.
 */
export function zipf(size: number, exponent: number = ZIPF_EXPONENT): (uniform: number) => number {
  const cumulative: number[] = [];
  let total = 0;
  for (let rank = 1; rank <= size; rank += 1) {
    total += 1 / rank ** exponent;
    cumulative.push(total);
  }
  return (uniform) => {
    const target = uniform * total;
    let low = 0;
    let high = size - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((cumulative[middle] ?? total) > target) high = middle;
      else low = middle + 1;
    }
    return low;
  };
}

/** Picks an index by weight: `pickWeighted([0.5, 0.3, 0.2], u)` is 0 for half of all `u`. */
export function pickWeighted(shares: readonly number[], uniform: number): number {
  let rest = uniform;
  for (let index = 0; index < shares.length - 1; index += 1) {
    rest -= shares[index] ?? 0;
    if (rest < 0) return index;
  }
  return shares.length - 1;
}
