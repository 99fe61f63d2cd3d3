import { LIMITS } from "../../../shared/limits.ts";

const encoder = new TextEncoder();

/** Has no UTF-8 form, so two texts that differ only in it would become one. Only JSON can contain it. */
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Whether a text can be written in UTF-8, with at most so many bytes. */
export function isUtf8Within(text: string, bytesMax: number): boolean {
  if (text.length > bytesMax || LONE_SURROGATE.test(text)) return false;
  // No character takes more than three bytes for each unit of its length.
  return text.length * 3 <= bytesMax || encoder.encode(text).length <= bytesMax;
}

export const FOREIGN_ID_BYTES_MAX: number = LIMITS.foreignIdBytes;
export const FOREIGN_ID_RULE =
  'must be 1 to 256 bytes of UTF-8 without control characters, and not "." or ".."';

const CONTROL = /\p{Cc}/u;

/** The rule of `ForeignId`, for middleware that carries no schemas. */
export function isForeignId(id: string): boolean {
  const isPlain = id !== "" && id !== "." && id !== "..";
  return isPlain && isUtf8Within(id, FOREIGN_ID_BYTES_MAX) && !CONTROL.test(id);
}
