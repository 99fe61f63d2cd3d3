/**
 * @module
 * Writes binary formats. Numbers of a fixed width are little-endian. Other numbers are varints: seven bits in
 * each byte, the lowest first; the highest bit is set if another byte follows (LEB128, as in Protocol Buffers).
 */
const ENCODER = new TextEncoder();

/**
 * Caches the last encoded text. Most entries have the same content type, and encoding it costs more than the rest of an
 * entry.
 */
let lastText: { readonly text: string; readonly bytes: Uint8Array } = {
  text: "",
  bytes: new Uint8Array(),
};

export class ByteWriter {
  #bytes: Uint8Array<ArrayBuffer>;
  #size = 0;

  constructor(expectedBytes = 1_024) {
    this.#bytes = new Uint8Array(expectedBytes);
  }

  get sizeBytes(): number {
    return this.#size;
  }

  byte(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#size++] = value;
  }

  uint32(value: number): void {
    this.#reserve(4);
    for (let shift = 0; shift < 32; shift += 8) this.#bytes[this.#size++] = value >>> shift;
  }

  /** `value` must be an integer from 0 to 2^53 - 1. */
  varint(value: number): void {
    this.#reserve(8);
    let rest = value;
    while (rest >= 0x80) {
      this.#bytes[this.#size++] = (rest & 0x7f) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    this.#bytes[this.#size++] = rest;
  }

  bytes(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#bytes.set(value, this.#size);
    this.#size += value.length;
  }

  /** Writes a byte string (`byte-key.ts`), starting with the character at `from`. */
  key(key: string, from = 0): void {
    this.#reserve(key.length - from);
    for (let at = from; at < key.length; at += 1) this.#bytes[this.#size++] = key.charCodeAt(at);
  }

  /** Writes the size of the text, then its UTF-8 bytes. */
  text(value: string): void {
    if (value !== lastText.text) lastText = { text: value, bytes: ENCODER.encode(value) };
    this.varint(lastText.bytes.length);
    this.bytes(lastText.bytes);
  }

  /** Returns a view, not a copy, of the bytes written since position `from`. */
  view(from = 0): Uint8Array<ArrayBuffer> {
    return this.#bytes.subarray(from, this.#size);
  }

  #reserve(extraBytes: number): void {
    const needed = this.#size + extraBytes;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, 2 * this.#bytes.length));
    grown.set(this.#bytes.subarray(0, this.#size));
    this.#bytes = grown;
  }
}
