import { LIMITS } from "../../../shared/limits.ts";

const encoder = new TextEncoder();

/**
 * A lone surrogate cannot be encoded in UTF-8, so two different strings could become the same bytes. It can only arrive
 * through JSON.
 */
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Whether a string can be encoded as UTF-8 in at most `bytesMax` bytes. */
export function isUtf8Within(text: string, bytesMax: number): boolean {
  if (text.length > bytesMax || LONE_SURROGATE.test(text)) return false;
  // A UTF-16 code unit never takes more than three bytes.
  return text.length * 3 <= bytesMax || encoder.encode(text).length <= bytesMax;
}

export const FOREIGN_ID_BYTES_MAX: number = LIMITS.foreignIdBytes;
export const FOREIGN_ID_RULE =
  'must be 1 to 256 bytes of UTF-8 without control characters, and not "." or ".."';

const CONTROL = /\p{Cc}/u;

/** The same check as the `ForeignId` schema, for middleware that does not bundle zod. */
export function isForeignId(id: string): boolean {
  const isPlain = id !== "" && id !== "." && id !== "..";
  return isPlain && isUtf8Within(id, FOREIGN_ID_BYTES_MAX) && !CONTROL.test(id);
}
