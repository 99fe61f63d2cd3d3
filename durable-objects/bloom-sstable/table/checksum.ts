/**
 * @module
 * Adds a checksum to stored bytes, so that damage is detected:
 *
 *     content | CRC-32C of it, 4 bytes
 */
import { ByteReader } from "./byte-reader.ts";
import type { ByteWriter } from "./byte-writer.ts";

/** The Castagnoli polynomial, reversed (RFC 3720, appendix B.4). */
const POLYNOMIAL = 0x82f63b78;
/** Bytes per step (Kounavis and Berry, "A Systematic Approach to Building High Performance Software-Based CRC Generators", 2005). */
const SLICES = 8;

/** `TABLE[256 * n + byte]` is the contribution to the checksum of a byte that is followed by `n` more bytes. */
const TABLE = new Int32Array(256 * SLICES).map((_, at) => {
  let crc = at % 256;
  for (let bits = 8 * (1 + (at >>> 8)); bits > 0; bits -= 1) {
    crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
  }
  return crc;
});

/** CRC-32C. It detects every change within 32 consecutive bits, and misses one in four billion other changes. */
export function crc32c(bytes: Uint8Array): number {
  const { length } = bytes;
  const words = new DataView(bytes.buffer, bytes.byteOffset, length);
  const table = TABLE;
  let crc = -1;
  let at = 0;
  for (; at + SLICES <= length; at += SLICES) {
    const low = crc ^ words.getInt32(at, true);
    const high = words.getInt32(at + 4, true);
    crc =
      (table[0x700 + (low & 0xff)] ?? 0) ^
      (table[0x600 + ((low >>> 8) & 0xff)] ?? 0) ^
      (table[0x500 + ((low >>> 16) & 0xff)] ?? 0) ^
      (table[0x400 + (low >>> 24)] ?? 0) ^
      (table[0x300 + (high & 0xff)] ?? 0) ^
      (table[0x200 + ((high >>> 8) & 0xff)] ?? 0) ^
      (table[0x100 + ((high >>> 16) & 0xff)] ?? 0) ^
      (table[high >>> 24] ?? 0);
  }
  for (; at < length; at += 1) crc = (table[(crc ^ words.getUint8(at)) & 0xff] ?? 0) ^ (crc >>> 8);
  return ~crc >>> 0;
}

const CHECKSUM_BYTES = 4;

/** Appends the checksum of everything that was written since position `from`. */
export function appendChecksum(writer: ByteWriter, from: number): void {
  writer.uint32(crc32c(writer.view(from)));
}

/** Returns the content of a writer with its checksum. */
export function withChecksum(writer: ByteWriter): Uint8Array<ArrayBuffer> {
  appendChecksum(writer, 0);
  return writer.view();
}

/** Returns the content without the checksum, or null when it is damaged. */
export function stripValidChecksum(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> | null {
  const at = bytes.length - CHECKSUM_BYTES;
  if (at < 0) return null;
  const content = bytes.subarray(0, at);
  return new ByteReader(bytes, at).uint32() === crc32c(content) ? content : null;
}
