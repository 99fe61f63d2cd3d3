/**
 * @module
 * Reads a request body of limited size: as bytes, or as text that is valid UTF-8.
 */
import { concatBytes } from "../../../shared/kernel/encoding/concat-bytes.ts";
import { LIMITS } from "../../../shared/limits.ts";
import { Overloaded } from "./overloaded.ts";

export const JSON_BODY_BYTES_MAX = 4 * 1024 * 1024;
export const VALUE_BYTES_MAX: number = LIMITS.valueBytes;

export type ReadBody =
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "too_large" }
  | { readonly kind: "not_utf8"; readonly fault: string };

/** Strips a leading byte-order mark. The decoder keeps no state between calls, so all requests share it. */
const STRICT_UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: false });

/**
 * How much of an oversized body is read and discarded. A client that sends its whole body before reading then gets the
 * error response instead of a connection reset.
 */
const DRAIN_BYTES_MAX = 16 * 1024 * 1024;

/** Reserves memory for a body of the given size. Returns false if the isolate has too little left. */
export type HasRoomFor = (bodyBytes: number) => boolean;

/**
 * Reads the body, or returns null if it exceeds `bytesMax`. The limit applies whatever Content-Length claims.
 *
 * @throws Overloaded if there is not enough memory. With a Content-Length, this happens before anything is read
 */
export async function readBytes(
  request: Request,
  bytesMax: number,
  hasRoomFor: HasRoomFor = () => true,
): Promise<Uint8Array<ArrayBuffer> | null> {
  const contentLength = Number(request.headers.get("Content-Length") ?? Number.NaN);
  if (contentLength > DRAIN_BYTES_MAX) return null;
  if (contentLength <= bytesMax && !hasRoomFor(contentLength)) throw new Overloaded();
  const bytes =
    contentLength <= bytesMax
      ? new Uint8Array(await request.arrayBuffer())
      : await readBounded(request, bytesMax, hasRoomFor);
  return bytes === null || bytes.byteLength > bytesMax ? null : bytes;
}

export async function readText(
  request: Request,
  bytesMax: number,
  hasRoomFor?: HasRoomFor,
): Promise<ReadBody> {
  const bytes = await readBytes(request, bytesMax, hasRoomFor);
  if (bytes === null) return { kind: "too_large" };
  try {
    return { kind: "text", text: STRICT_UTF8.decode(bytes) };
  } catch {
    return { kind: "not_utf8", fault: explainInvalidUtf8(bytes) };
  }
}

/** Reads the body chunk by chunk, or returns null if it exceeds `bytesMax`. */
async function readBounded(
  request: Request,
  bytesMax: number,
  hasRoomFor: HasRoomFor,
): Promise<Uint8Array<ArrayBuffer> | null> {
  if (request.body === null) return new Uint8Array();
  const chunks: Uint8Array[] = [];
  let sizeBytes = 0;
  const reader: ReadableStreamDefaultReader<Uint8Array> = request.body.getReader();
  for (;;) {
    const { value, done } = await reader.read();
    if (done) break;
    sizeBytes += value.byteLength;
    const isWithinLimit = sizeBytes <= bytesMax;
    if (isWithinLimit && hasRoomFor(sizeBytes)) chunks.push(value);
    else if (isWithinLimit || sizeBytes > DRAIN_BYTES_MAX) {
      await reader.cancel();
      if (isWithinLimit) throw new Overloaded();
      return null;
    }
  }
  return sizeBytes > bytesMax ? null : concatBytes(chunks);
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
  const lines = validPrefix.split(/\r\n?|\n/);
  const column = (lines.at(-1)?.length ?? 0) + 1;
  return `is not in UTF-8 at line ${lines.length}, column ${column}. Save it as UTF-8`;
}
