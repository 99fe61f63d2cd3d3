/**
 * @module
 * A store whose values are bytes with a content type. The adapters need them exactly as written, which parsing them as JSON
 * would not preserve.
 */
import type { Pages } from "../../shared/client/methods/pages.ts";
import { type Store, WITH_CODEC } from "../../shared/client/patterns/bloom-sstable/methods.ts";
import type {
  ListEntry,
  ListOptions,
  ListPage,
} from "../../shared/client/patterns/key-value/many-keys.ts";
import type { Entry, KeyOptions } from "../../shared/client/patterns/key-value/methods.ts";
import {
  ADAPTER_TEXT_TYPE,
  BYTES_TYPE,
  type Codec,
  type Content,
  copyBytes,
} from "../../shared/client/patterns/key-value/value-codec.ts";
import { asRecord } from "../../shared/kernel/as-record.ts";

/** A `kv.store(name)` with any type of values. */
export type AnyStore = Pick<Store, "clear" | "delete">;

export type RawValue = Content<Uint8Array<ArrayBuffer>>;

interface RawListOptions extends ListOptions {
  /** If false, each `body` is empty. Default: true. */
  readonly values?: boolean;
  /** A content type. Only the first line of such values is needed, and nothing of the others. */
  readonly firstLineOf?: string;
}

export interface RawStore {
  get(key: string): Promise<RawValue | null>;
  getMany(keys: readonly string[]): Promise<(RawValue | null)[]>;
  entry(key: string): Promise<Entry<RawValue> | null>;
  list(options: RawListOptions): Pages<ListPage<RawValue>, ListEntry>;
  set(key: string, value: RawValue, options: KeyOptions): Promise<unknown>;
}

const IDENTITY_CODEC: Codec = {
  encode: (content: RawValue) => content,
  decode: (content) => content,
};

const ENCODER = /* @__PURE__ */ new TextEncoder();
const DECODER = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: false, ignoreBOM: true });

/**
 * Returns a view of a store that reads and writes raw bytes.
 *
 * @param name describes the argument at the start of the error message
 */
export function rawStore(store: AnyStore, name: string): RawStore {
  const withCodec = asRecord(store)[WITH_CODEC];
  if (typeof withCodec !== "function")
    throw new TypeError(`${name} must be the result of kv.store(name).`);
  return withCodec(IDENTITY_CODEC);
}

/** Returns `null` unless the value is a string, an `ArrayBuffer` or a view of one. */
export function toRawValue(value: unknown): RawValue | null {
  if (typeof value === "string") {
    return { body: utf8Bytes(value), contentType: ADAPTER_TEXT_TYPE };
  }
  const body = copyBytes(
    ArrayBuffer.isView(value)
      ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
      : value,
  );
  return body && { body, contentType: BYTES_TYPE };
}

export function utf8Bytes(text: string): Uint8Array<ArrayBuffer> {
  return ENCODER.encode(text) as Uint8Array<ArrayBuffer>;
}

export function utf8String(bytes: Uint8Array): string {
  return DECODER.decode(bytes);
}
