/** @module Limits of stored data. The service enforces them, and `import` checks a file against them before it writes. */

export const LIMITS = {
  keyBytes: 512,
  valueBytes: 262_144,
  /** Every copy of a value carries its type. */
  contentTypeCharacters: 255,
  /** 366 days. */
  ttlMs: 31_622_400_000,
  /** Of an id from another system, such as a user or a member of a board. */
  foreignIdBytes: 256,
  metadataBytes: 1_024,
  /** Of a request body. Schemas are checked recursively: deeper nesting could exhaust the stack. */
  jsonDepth: 128,
} as const;
