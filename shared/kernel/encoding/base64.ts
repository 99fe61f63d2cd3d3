/**
 * @module
 * Base64 (RFC 4648 section 4), the encoding of all values in stores and in JSON, since neither preserves bytes that are
 * not UTF-8. It adds a third to the size.
 */

/** The native methods of newer runtimes (ECMAScript, "Uint8Array to/from Base64"), which are ten times faster. */
interface NativeBase64 {
  readonly prototype: { toBase64?(this: Uint8Array, form?: typeof URL_SAFE): string };
  fromBase64?(text: string, form?: typeof URL_SAFE): Uint8Array<ArrayBuffer>;
}

const URL_SAFE = { alphabet: "base64url", omitPadding: true } as const;

const native = Uint8Array as unknown as NativeBase64;

/** Bytes per `String.fromCharCode` call, because engines limit the number of arguments. */
const CHUNK_BYTES = 8_192;

export function toBase64(bytes: Uint8Array): string {
  if (native.prototype.toBase64 !== undefined) return native.prototype.toBase64.call(bytes);
  let text = "";
  for (let offset = 0; offset < bytes.length; offset += CHUNK_BYTES) {
    text += String.fromCharCode(...bytes.subarray(offset, offset + CHUNK_BYTES));
  }
  return btoa(text);
}

/** @throws SyntaxError or DOMException if the text is not valid base64 */
export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  if (native.fromBase64 !== undefined) return native.fromBase64(text);
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/** Encodes as base64url without padding (RFC 4648 section 5), which needs no escaping in URLs, headers and cookies. */
export function toBase64Url(bytes: Uint8Array): string {
  return (
    native.prototype.toBase64?.call(bytes, URL_SAFE) ??
    toBase64(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")
  );
}

/**
 * Decodes unpadded base64url, or returns null if the text is invalid. Unused bits of the last character are ignored.
 */
export function fromBase64Url(text: string): Uint8Array | null {
  if (text.length % 4 === 1 || !/^[\w-]*$/.test(text)) return null;
  return (
    native.fromBase64?.(text, URL_SAFE) ??
    fromBase64(text.replaceAll("-", "+").replaceAll("_", "/"))
  );
}
