/**
 * @module
 * Byte strings: keys with one character for each byte of their UTF-8 form. `<` then compares them in the order
 * of their bytes, which differs from the order of JavaScript strings. JavaScript engines also store them with one byte
 * for each character.
 */

/** A range of keys, given as byte strings. */
export interface KeyRange {
  readonly from: string;
  /** The exclusive upper bound, or null for no bound. */
  readonly end: string | null;
  /** Reads in descending order. Default: false. */
  readonly isReversed?: boolean;
}

export const ALL_KEYS: KeyRange = { from: "", end: null };

const ASCII = /^[\0-\x7f]*$/;
const ENCODER = new TextEncoder();
/** `ignoreBOM` preserves a leading byte-order mark, which is part of the text. */
const DECODER = new TextDecoder("utf-8", { fatal: false, ignoreBOM: true });

export function byteKey(text: string): string {
  if (ASCII.test(text)) return text;
  return String.fromCharCode(...ENCODER.encode(text));
}

export function textOfKey(key: string): string {
  if (ASCII.test(key)) return key;
  return DECODER.decode(blobOfKey(key));
}

/** The smallest byte string that is greater than all strings with this prefix; null when there is none. */
export function endOfPrefix(prefix: string): string | null {
  for (let at = prefix.length - 1; at >= 0; at -= 1) {
    const byte = prefix.charCodeAt(at);
    if (byte < 0xff) return prefix.slice(0, at) + String.fromCharCode(byte + 1);
  }
  return null;
}

/** For a column of SQLite, which sorts blobs as `<` sorts byte strings. */
export function blobOfKey(key: string): Uint8Array<ArrayBuffer> {
  const blob = new Uint8Array(key.length);
  for (let at = 0; at < key.length; at += 1) blob[at] = key.charCodeAt(at);
  return blob;
}

export function keyOfBlob(blob: ArrayBuffer): string {
  return String.fromCharCode(...new Uint8Array(blob));
}
