import { assert } from "../../../shared/kernel/assert.ts";

/** `ignoreBOM` preserves a leading byte-order mark, which is part of the text. */
const DECODER = new TextDecoder("utf-8", { fatal: false, ignoreBOM: true });

/**
 * Caches the last decoded text. Most entries have the same content type, and decoding it costs more than the rest of an
 * entry.
 */
let lastText = { text: "", bytes: new Uint8Array() };

/** Reads what a `ByteWriter` wrote. The checksum was already verified, so a malformed format is a bug. */
export class ByteReader {
  readonly #bytes: Uint8Array<ArrayBuffer>;
  #offset: number;

  constructor(bytes: Uint8Array<ArrayBuffer>, at = 0) {
    this.#bytes = bytes;
    this.#offset = at;
  }

  get at(): number {
    return this.#offset;
  }

  get isAtEnd(): boolean {
    return this.#offset >= this.#bytes.length;
  }

  byte(): number {
    const value = this.#bytes[this.#offset++];
    assert(value !== undefined, "a format ends too early");
    return value;
  }

  uint32(): number {
    return (this.byte() | (this.byte() << 8) | (this.byte() << 16) | (this.byte() << 24)) >>> 0;
  }

  varint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  }

  /** Returns a view, not a copy. */
  bytes(sizeBytes: number): Uint8Array<ArrayBuffer> {
    const from = this.#offset;
    this.#offset += sizeBytes;
    assert(this.#offset <= this.#bytes.length, "a format ends too early");
    return this.#bytes.subarray(from, this.#offset);
  }

  key(sizeBytes: number): string {
    return String.fromCharCode.apply(null, this.bytes(sizeBytes) as unknown as number[]);
  }

  text(): string {
    const sizeBytes = this.varint();
    if (sizeBytes === lastText.bytes.length && this.#continuesWith(lastText.bytes)) {
      this.#offset += sizeBytes;
    } else {
      const bytes = this.bytes(sizeBytes).slice();
      lastText = { text: DECODER.decode(bytes), bytes };
    }
    return lastText.text;
  }

  #continuesWith(expected: Uint8Array): boolean {
    for (let offset = 0; offset < expected.length; offset += 1) {
      if (this.#bytes[this.#offset + offset] !== expected[offset]) return false;
    }
    return true;
  }
}
