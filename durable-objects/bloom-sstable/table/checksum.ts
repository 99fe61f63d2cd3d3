/**
 * @module
 * Adds a checksum to stored bytes, so that damage is detected:
 *
 *     content | CRC-32C of it, 4 bytes
 */
import { ByteReader } from "./byte-reader.ts";
import type { ByteWriter } from "./byte-writer.ts";
import { crc32c } from "./crc32c.ts";

const SEAL_BYTES = 4;

/** Appends the checksum of everything that was written since position `from`. */
export function seal(writer: ByteWriter, from: number): void {
  writer.uint32(crc32c(writer.view(from)));
}

/** Returns the content of a writer with its checksum. */
export function sealed(writer: ByteWriter): Uint8Array<ArrayBuffer> {
  seal(writer, 0);
  return writer.view();
}

/** Returns the content without the checksum, or null when it is damaged. */
export function unsealed(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> | null {
  const at = bytes.length - SEAL_BYTES;
  if (at < 0) return null;
  const content = bytes.subarray(0, at);
  return new ByteReader(bytes, at).uint32() === crc32c(content) ? content : null;
}
