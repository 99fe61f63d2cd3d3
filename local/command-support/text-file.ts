/** @module Decodes text files strictly: as UTF-8, or as UTF-16 if a byte-order mark says so. The mark is stripped. */
import { readFileSync } from "node:fs";

/** Throws an error with a user-facing message if the file does not exist or is not text. */
export function readTextFile(path: string): string {
  const decode = createDecoder(path);
  return decode(readBytes(path)) + decode();
}

/**
 * Returns a function that decodes a file's next chunk. Call it without one at the end of the file. It throws an error
 * with a user-facing message if the file is not text.
 */
export function createDecoder(path: string): (chunk?: Uint8Array) => string {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  const notText = () =>
    new Error(
      `${path} is not UTF-8 text, or has NUL bytes. Save it as UTF-8, which in Excel is "CSV UTF-8".`,
    );
  return (chunk) => {
    decoder ??= new TextDecoder(getEncoding(chunk), { fatal: true });
    let text: string;
    try {
      text = decoder.decode(chunk, { stream: chunk !== undefined });
    } catch {
      throw notText();
    }
    // UTF-16 without a mark can be valid UTF-8.
    if (text.includes("\0")) throw notText();
    return text;
  };
}

/** PowerShell writes UTF-16 with a byte-order mark. */
function getEncoding([first, second]: Iterable<number> = []): "utf-8" | "utf-16le" | "utf-16be" {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

function readBytes(path: string): Uint8Array {
  try {
    return readFileSync(path);
  } catch (error) {
    throw toReadError(path, error);
  }
}

/** Converts a Node file system error into an error with a user-facing message. */
export function toReadError(path: string, error: unknown): Error {
  const { code = "" } = error as NodeJS.ErrnoException;
  if (code === "ENOENT") return new Error(`The file ${path} does not exist. Check the path.`);
  if (code === "EISDIR") return new Error(`${path} is a folder. Pass the path of a file.`);
  return new Error(`The file ${path} cannot be read (${code}). Check its permissions.`);
}
