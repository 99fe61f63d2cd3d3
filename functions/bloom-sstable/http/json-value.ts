import type { StoredValue } from "../../../durable-objects/bloom-sstable/stored-value.ts";
import { toBase64 } from "../../../shared/kernel/encoding/base64.ts";

/** Converts a stored value to its form in a JSON response. */
export function toJsonValue({ version, type, value, expiresInMs }: StoredValue) {
  const expiry = expiresInMs === undefined ? {} : { expiresInMs };
  return { version, contentType: type, valueBase64: toBase64(value), ...expiry };
}
