/**
 * @module
 * A stable, evenly distributed 32-bit string hash. Data placement depends on it, so never change it.
 *
 * FNV-1a over the UTF-8 bytes (Fowler, Noll, Vo; draft-eastlake-fnv), then the finalizer of MurmurHash3, because the
 * low bits of FNV alone depend too closely on the last byte. The hash is not cryptographic: collisions are easy to
 * find.
 */
const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
const ENCODER = new TextEncoder();

export function hash32(text: string): number {
  let hash = FNV_OFFSET;
  for (const byte of ENCODER.encode(text)) hash = Math.imul(hash ^ byte, FNV_PRIME);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
