import { fitsInUtf8 } from "../../../shared/kernel/encoding/utf8-size.ts";
import { LIMITS } from "../../../shared/limits.ts";

/**
 * A lone surrogate cannot be encoded in UTF-8, so two different strings could become the same bytes. It can only arrive
 * through JSON.
 */
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Whether a string can be encoded as UTF-8 in at most `bytesMax` bytes. */
export function isUtf8Within(text: string, bytesMax: number): boolean {
  return fitsInUtf8(text, bytesMax) && !LONE_SURROGATE.test(text);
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
