/**
 * Number of stripes into which a node splits its metadata, so that calls for different keys rarely contend for the same
 * lock.
 */
export const STRIPES = 64;

/** Hashes a name to its stripe with FNV-1a, which spreads names evenly but is not cryptographic. */
export function stripeOf(name: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < name.length; at += 1) {
    hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  }
  return (hash >>> 0) % STRIPES;
}
