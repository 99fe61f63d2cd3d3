/**
 * @module
 * Stores an object as text in two copies, so that a changed byte damages only one of them:
 *
 *     copy | copy      each copy: CRC-32C of the JSON in hex, 8 characters | JSON in ASCII
 *
 * The text is ASCII, so a changed byte never moves the second copy. Text with only one copy is read too.
 */
import { crc32c } from "../table/checksum.ts";

const ENCODER = new TextEncoder();
const CHECKSUM_SIZE = 8;

/** @param label precedes the JSON, so that a reader that does not expect it throws */
export function checksummedText(value: object | string, label = ""): string {
  return encodeSingleCopy(value, label).repeat(2);
}

/** Encodes a single copy, for a value whose second copy is stored in another row. */
export function encodeSingleCopy(value: object | string, label = ""): string {
  const json = label + JSON.stringify(value).replace(/[^\0-\x7f]/g, escapeCharacter);
  return checksum(json) + json;
}

/** Decodes the first intact copy, with or without the label, or returns null if both copies are damaged. */
export function parseChecksummedText<Value>(text: string, label = ""): Value | null {
  const json = [...splitCopies(text), text].find(hasValidChecksum)?.slice(CHECKSUM_SIZE);
  if (json === undefined) return null;
  return JSON.parse(json.startsWith(label) ? json.slice(label.length) : json) as Value;
}

/** Decodes a text that has a single copy, or returns null if it is damaged. */
export function decodeSingleCopy<Value>(text: string): Value | null {
  return hasValidChecksum(text) ? (JSON.parse(text.slice(CHECKSUM_SIZE)) as Value) : null;
}

/** Whether all copies are intact. */
export function isIntact(text: string): boolean {
  return splitCopies(text).every(hasValidChecksum) || hasValidChecksum(text);
}

function splitCopies(text: string): readonly string[] {
  const middle = text.length / 2;
  return [text.slice(0, middle), text.slice(middle)];
}

function hasValidChecksum(copy: string): boolean {
  return copy.slice(0, CHECKSUM_SIZE) === checksum(copy.slice(CHECKSUM_SIZE));
}

function checksum(json: string): string {
  return crc32c(ENCODER.encode(json)).toString(16).padStart(CHECKSUM_SIZE, "0");
}

function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
