/**
 * @module
 * Encodes what a transaction writes, under the rules of `update`. A transaction can also move a value to another key or
 * into a message, so the long IDs of all keys that it has read are protected.
 */
import { parseExactly } from "../../../../kernel/json/lossless-numbers.ts";
import { tryParseJson } from "../../../call/response.ts";
import { checkReplacement } from "../../key-value/update/check-replacement.ts";
import {
  type Content,
  decodeCopy,
  isUnparsed,
  JSON_OR_BYTES,
  METADATA_CONTENT_TYPE,
  utf8Text,
} from "../../key-value/value-codec.ts";
import type { ReadEntries, ReadEntry } from "./reads.ts";

const WRITER = "A transaction";
/** A number of 16 or more digits, in the output of `JSON.stringify`. It can also match inside a string. */
const LONG_NUMBER = /(?:^|[:,[])-?\d{16}/;

/**
 * @param replaced the entry that the value replaces, if the transaction has read it
 * @throws TypeError if JSON would lose a part of the value, or the write would damage what was read
 */
export function encodeWrite(
  value: unknown,
  reads: ReadEntries,
  replaced: ReadEntry | null | undefined,
): Content {
  let content = JSON_OR_BYTES.encode(value);
  if (replaced?.content.contentType === METADATA_CONTENT_TYPE)
    throw new TypeError(`${WRITER} would drop this key's metadata. Write it with kvNamespace.`);
  if (replaced) content = checkReplacement(replaced.content, content, WRITER);
  if (typeof content.body !== "string" || !LONG_NUMBER.test(content.body)) return content;
  // The key's own IDs were restored first, because a neighboring ID in another key may round to the same number.
  const texts = [...reads.values()].flatMap((entry) =>
    entry ? jsonWithLongIds(entry.content) : [],
  );
  // Array indexes are not part of a field's name, so each value keeps its fields.
  const all = { body: `[${texts.join(",")}]`, contentType: content.contentType };
  return checkReplacement(all, content, WRITER);
}

/** Returns the JSON of a value if reading it may have rounded a number. */
function jsonWithLongIds(content: ReadEntry["content"]): string[] {
  const text = utf8Text(content.body) ?? "";
  if (isUnparsed(content.contentType) || !/\d{16}/.test(text)) return [];
  const isJson = tryParseJson(text) !== undefined;
  return isJson && typeof decodeCopy(content, JSON_OR_BYTES) !== "string" ? [text] : [];
}

/** Returns the value that `batch` encodes to this content. */
export function toBatchValue({ body }: Content): unknown {
  if (typeof body !== "string") return body;
  if (!LONG_NUMBER.test(body)) return JSON.parse(body);
  const value = parseExactly(body);
  if (JSON.stringify(value) === body) return value;
  throw new TypeError(`${WRITER} would round a long ID, because this runtime lacks JSON.rawJSON.`);
}
