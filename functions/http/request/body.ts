/**
 * @module
 * The size limits of request bodies, and their decoding as UTF-8.
 */

import { formatPosition } from "../../../shared/kernel/json/parse-json.ts";
import { LIMITS } from "../../../shared/limits.ts";

export const JSON_BODY_BYTES_MAX = 4 * 1024 * 1024;
export const VALUE_BYTES_MAX: number = LIMITS.valueBytes;

/** An upload that takes less is never called late, because many clients send the body in a packet of its own. */
export const UPLOAD_MS_MIN = 100;

export type DecodedBody =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "not_utf8"; readonly fault: string };

/** Strips a leading byte-order mark. The decoder keeps no state between calls, so all requests share it. */
const STRICT_UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: false });

export function decodeBody(bytes: Uint8Array): DecodedBody {
  try {
    return { kind: "text", text: STRICT_UTF8.decode(bytes) };
  } catch {
    return { kind: "not_utf8", fault: explainInvalidUtf8(bytes) };
  }
}

const lenientDecoder = new TextDecoder();

/**
 * Explains why the bytes are not valid UTF-8. The result completes the sentence "The body …", without the final period.
 */
function explainInvalidUtf8(bytes: Uint8Array): string {
  const [first, second] = bytes;
  if (first === 0x1f && second === 0x8b) {
    return "is compressed with gzip. Send the header `Content-Encoding: gzip` with it";
  }
  if ((first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff)) {
    return "is in UTF-16. Save it as UTF-8";
  }
  const validPrefix = lenientDecoder.decode(bytes).split("\ufffd", 1)[0] ?? "";
  const position = formatPosition(validPrefix, validPrefix.length, false);
  return `is not in UTF-8 at ${position}. Save it as UTF-8`;
}
