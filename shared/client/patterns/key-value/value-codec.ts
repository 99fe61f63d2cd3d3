/**
 * @module
 * Converts the values of the key-value methods to and from what a pattern stores: bytes with a content type.
 */
import { jsonValue } from "../../../kernel/json/opaque-values.ts";
import { type ResponseLike, tryParseJson } from "../../call/response.ts";
import type { JsonOf } from "../../methods/json-of.ts";

/** The type of a value when it is read back: bytes become a `Uint8Array`, and anything else passes through JSON. */
export type ValueOf<Stored> = Read<JsonOf<Stored>, Stored>;

/**
 * The result of a read whose type argument is `Value`. It restores the `Uint8Array` that `JsonOf` loses, because
 * TypeScript falls back to that bound in a call such as `new Response(await files.get(key))`.
 */
export type Read<Value, Stored> = Value &
  (Stored extends Uint8Array | ArrayBuffer | DataView ? Uint8Array<ArrayBuffer> : unknown);

export interface Content<Body = string | Uint8Array<ArrayBuffer>> {
  readonly body: Body;
  readonly contentType: string;
}

export interface Codec {
  /** @param name begins the error message if the value cannot be stored */
  encode(value: unknown, name?: string): Content;
  decode(content: Content<Uint8Array<ArrayBuffer>>): unknown;
}

/**
 * Marks a value as bytes. Plain `application/octet-stream` is not enough, because JSON and text that were sent over
 * HTTP without a content type are stored with it too.
 */
export const BYTES_TYPE = "application/octet-stream; kv=bytes";

/**
 * The type of a string from the adapters or an import. Their callers serialize values themselves, so unlike other plain
 * text, it may be JSON. Only this exact spelling counts, and a `Content-Type` header never produces it (`storedType`).
 */
export const ADAPTER_TEXT_TYPE = "text/plain; charset=utf-8";
const PLAIN_TEXT_TYPE = "text/plain; charset=UTF-8";

/** Ends the type of a value that is only a long ID, so that it is read as a string. Without it, the value is a number. */
const ID_SUFFIX = "; kv=id";

/** Marks a value of `kvNamespace` that begins with its metadata, as one line of JSON. */
export const METADATA_CONTENT_TYPE = "application/vnd.edge-kv-patterns.metadata-and-value";
/** The line feed that ends the metadata. */
export const METADATA_END = 0x0a;
/** The metadata size limit of Workers KV. */
export const METADATA_BYTES_MAX = 1_024;

export function encodeJson(value: unknown, name = "The value"): Content {
  return { body: JSON.stringify(jsonValue(name, value)), contentType: "application/json" };
}

export const JSON_OR_BYTES: Codec = {
  encode(value, name) {
    const body = copyBytes(value);
    return body ? { body, contentType: BYTES_TYPE } : encodeJson(value, name);
  },
  decode({ body, contentType }) {
    if (contentType === BYTES_TYPE) return body;
    const hasMetadata = contentType === METADATA_CONTENT_TYPE;
    const bytes = hasMetadata ? body.slice(body.indexOf(METADATA_END) + 1) : body;
    const text = utf8Text(bytes);
    if (text === null) return bytes;
    if (isUnparsed(contentType)) return text;
    if (hasMetadata || contentType === ADAPTER_TEXT_TYPE) return parseAdapterText(text);
    const isId = contentType.endsWith(ID_SUFFIX) && isLongId(text.trim());
    return isId ? text.trim() : tryParseJson(text, text);
  },
};

/** Whether a value of this type is read as bytes or text, even if it is JSON. */
export function isUnparsed(contentType: string): boolean {
  const isPlainText = /^text\/plain\b/i.test(contentType) && contentType !== ADAPTER_TEXT_TYPE;
  return isPlainText || contentType === BYTES_TYPE;
}

/** Returns the type with which to store a value that a caller has sent with this `Content-Type`. */
export function storedType({ body, contentType }: Content<Uint8Array>): string {
  if (contentType === ADAPTER_TEXT_TYPE) return PLAIN_TEXT_TYPE;
  // No character of an integer comes after 9, so this rules out other values without decoding them.
  const mayBeId = body.every((byte) => byte <= 0x39) && isLongId(utf8Text(body)?.trim() ?? "");
  const needsSuffix = mayBeId && !isUnparsed(contentType) && !contentType.endsWith(ID_SUFFIX);
  return needsSuffix ? contentType + ID_SUFFIX : contentType;
}

/** The headers of a write. `Kv-Content-Type` keeps the adapters' spelling, which `storedType` would change. */
export function typeHeaders(contentType: string): Record<string, string> {
  const exact = contentType === ADAPTER_TEXT_TYPE && encodeURIComponent(contentType);
  return { "Content-Type": contentType, ...(exact && { "Kv-Content-Type": exact }) };
}

/** Whether the text is a JSON integer that comes back from a JavaScript number with other digits. */
export function isLongId(text: string): boolean {
  return /^-?[1-9]\d{15,}$/.test(text) && `${Number(text)}` !== text;
}

/** Parses the text if it is JSON, unless that would change the digits of an ID or a hash. */
function parseAdapterText(text: string): unknown {
  const value = tryParseJson(text, text);
  return typeof value === "number" && `${value}` !== text ? text : value;
}

export async function readContent(
  response: ResponseLike,
): Promise<Content<Uint8Array<ArrayBuffer>>> {
  const body = new Uint8Array(await response.arrayBuffer());
  return { body, contentType: response.headers.get("Content-Type") ?? "" };
}

export async function readValue(response: ResponseLike, codec: Codec): Promise<unknown> {
  return codec.decode(await readContent(response));
}

/** Returns what a read of this content would return, and shares no memory with it. */
export function decodeCopy({ body, contentType }: Content, codec: Codec): unknown {
  if (typeof body !== "string") return codec.decode({ body: body.slice(), contentType });
  if (codec === JSON_OR_BYTES) return tryParseJson(body, body);
  return codec.decode({ body: new TextEncoder().encode(body), contentType });
}

/**
 * Returns a copy, so that a retry sends the same bytes even if the caller has reused its buffer. Returns `null` for other
 * values, including typed arrays such as `Float32Array`, which a read could not restore from their bytes.
 */
export function copyBytes(value: unknown): Uint8Array<ArrayBuffer> | null {
  // Unlike `instanceof`, the tag also works across realms, as in Jest.
  const tag = Object.prototype.toString.call(value);
  if (!/ (Uint8Array|ArrayBuffer|DataView)]/.test(tag)) return null;
  const bytes = ArrayBuffer.isView(value)
    ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : new Uint8Array(value as ArrayBuffer);
  return bytes.slice();
}

let decoder: InstanceType<typeof TextDecoder> | undefined;

/** Returns `null` if the bytes are not valid UTF-8. */
export function utf8Text(bytes: Uint8Array): string | null {
  try {
    decoder ??= new TextDecoder("utf-8", { fatal: true });
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}
