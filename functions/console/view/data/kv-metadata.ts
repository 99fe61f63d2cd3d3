/** @module Shows and edits the values that `kvNamespace` stores with metadata: one line of JSON, and then the value. */
import {
  METADATA_BYTES_MAX,
  METADATA_CONTENT_TYPE,
} from "../../../../shared/client/patterns/key-value/value-codec.ts";
import { compactJson, isJson } from "./format-value.ts";

export interface ValueParts {
  readonly bytes: Uint8Array;
  readonly metadata?: string;
  /** The adapter cannot read the value, and `metadata` is a guess from which to repair it. */
  readonly isDamaged?: boolean;
}

export function splitMetadata(stored: Uint8Array, type: string): ValueParts {
  if (type !== METADATA_CONTENT_TYPE) return { bytes: stored };
  const splitAt = (end: number) => ({
    bytes: stored.subarray(end),
    metadata: new TextDecoder().decode(stored.subarray(0, end)).trimEnd(),
  });
  const atNewline = splitAt(stored.indexOf(0x0a) + 1);
  if (isJson(atNewline.metadata)) return atNewline;
  // The stored metadata of an empty value may be indented over several lines.
  const atEnd = splitAt(stored.length);
  return { ...(isJson(atEnd.metadata) ? atEnd : atNewline), isDamaged: true };
}

/** @throws Error unless `kvNamespace` would accept the metadata */
export function attachMetadata(value: string, metadata: string): string {
  if (!isJson(metadata)) throw new Error('The metadata must be JSON, such as {"team":"acme"}.');
  const line = compactJson(metadata);
  if (new TextEncoder().encode(line).length > METADATA_BYTES_MAX) {
    throw new Error(`The metadata must be at most ${METADATA_BYTES_MAX} bytes.`);
  }
  return `${line}\n${value}`;
}
