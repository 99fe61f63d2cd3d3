/** @module The size of a text in UTF-8. A lone surrogate counts as its replacement character. */

const encoder = /* @__PURE__ */ new TextEncoder();

export function utf8Size(text: string): number {
  return encoder.encode(text).length;
}

/** Encodes the text only if its length leaves doubt: a UTF-16 code unit takes one to three bytes. */
export function fitsInUtf8(text: string, bytesMax: number): boolean {
  return text.length * 3 <= bytesMax || (text.length <= bytesMax && utf8Size(text) <= bytesMax);
}
