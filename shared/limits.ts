/** @module Limits of stored data. The service enforces them, and `import` checks a file against them before it writes. */

export const LIMITS = {
  keyBytes: 512,
  valueBytes: 262_144,
  /** The keys or items of one `mset`. */
  msetKeys: 100,
  /** Kept small because the content type is stored with every copy of a value. */
  contentTypeCharacters: 255,
  /** 366 days. */
  ttlMs: 31_622_400_000,
  /** The lowest number that is accepted as a time, in the year 2001. A lower one is most likely in seconds. */
  earliestTimeMs: 1e12,
  /** Maximum size of an ID from another system, such as a user ID or a leaderboard member. */
  foreignIdBytes: 256,
  metadataBytes: 1_024,
  /**
   * Maximum nesting depth of a request body. Schemas are checked recursively, so deeper nesting could overflow the
   * stack.
   */
  jsonDepth: 128,
} as const;
