/**
 * @module
 * Stores a key's metadata in the same record as its value, so that both change together. A value without metadata is
 * stored unchanged. A value with metadata gets a special content type, and is prefixed with the metadata as one line of
 * JSON.
 */

import {
  METADATA_BYTES_MAX,
  METADATA_CONTENT_TYPE,
  METADATA_END,
} from "../../../shared/client/patterns/key-value/value-codec.ts";
import { jsonValue } from "../../../shared/kernel/json/opaque-values.ts";
import { type RawValue, utf8Bytes, utf8String } from "../raw-store.ts";

export function encodeMetadata(metadata: unknown): Uint8Array | null {
  if (metadata === undefined || metadata === null) return null;
  const json = utf8Bytes(JSON.stringify(jsonValue("metadata", metadata)));
  if (json.length > METADATA_BYTES_MAX) {
    throw new RangeError(
      `metadata must be at most ${METADATA_BYTES_MAX} bytes of JSON, but has ${json.length}.`,
    );
  }
  return json;
}

export function attachMetadata(value: RawValue, json: Uint8Array | null): RawValue {
  if (json === null) return value;
  const body = new Uint8Array(json.length + 1 + value.body.length);
  body.set([...json, METADATA_END]);
  body.set(value.body, json.length + 1);
  return { body, contentType: METADATA_CONTENT_TYPE };
}

/** @throws SyntaxError if something other than the adapter has changed the metadata line */
export function splitMetadata(
  key: string,
  stored: RawValue,
): { bytes: RawValue["body"]; metadata: unknown } {
  const { body } = stored;
  if (stored.contentType !== METADATA_CONTENT_TYPE) return { bytes: body, metadata: null };
  const end = body.indexOf(METADATA_END) + 1;
  try {
    return { bytes: body.subarray(end), metadata: JSON.parse(utf8String(body.subarray(0, end))) };
  } catch {
    throw new SyntaxError(
      `The metadata of the key ${JSON.stringify(key)} is damaged. Put or delete that key, or repair it in the console.`,
    );
  }
}
