/**
 * @module
 * `get` and `getWithMetadata`, for one key or for many.
 */
import { type RawStore, type RawValue, utf8String } from "../raw-store.ts";
import { splitMetadata } from "./metadata.ts";

/** `cacheTtl` is ignored, because nothing is cached. */
export type GetOptions = string | { readonly type?: string } | undefined;

export interface Found {
  readonly value: unknown;
  readonly metadata: unknown;
}

type Decode = (bytes: RawValue["body"]) => unknown;

const BULK_DECODERS: Readonly<Record<string, Decode>> = {
  text: utf8String,
  json: (bytes) => JSON.parse(utf8String(bytes)),
};

const DECODERS: Readonly<Record<string, Decode>> = {
  ...BULK_DECODERS,
  arrayBuffer: (bytes) => bytes.slice().buffer,
  stream: (bytes) => new Blob([bytes]).stream(),
};

/** The limit of Workers KV. It also bounds the memory that one call needs. */
const BULK_KEYS_MAX = 100;

export async function getOne(store: RawStore, key: string, options: GetOptions): Promise<Found> {
  const stored = await store.get(key);
  return stored === null ? { value: null, metadata: null } : decoderFor(options, DECODERS)(stored);
}

/** Pairs each key with its value and metadata, or with `null` if it is missing. */
export async function getBulk(
  store: RawStore,
  keys: readonly string[],
  options: GetOptions,
): Promise<[string, Found | null][]> {
  const decode = decoderFor(options, BULK_DECODERS);
  if (keys.length < 1 || keys.length > BULK_KEYS_MAX) {
    throw new RangeError(`A bulk read takes 1 to ${BULK_KEYS_MAX} keys, not ${keys.length}.`);
  }
  const found = (await store.getMany(keys)).map((stored) => stored && decode(stored));
  return keys.map((key, index) => [key, found[index] ?? null]);
}

function decoderFor(options: GetOptions, decoders: Readonly<Record<string, Decode>>) {
  const type = (typeof options === "string" ? options : options?.type) ?? "text";
  const decode = Object.hasOwn(decoders, type) ? decoders[type] : undefined;
  if (decode === undefined) {
    throw new TypeError(`type must be one of ${Object.keys(decoders).join(", ")}, not ${type}.`);
  }
  return (stored: RawValue): Found => {
    const { bytes, metadata } = splitMetadata(stored);
    return { value: decode(bytes), metadata };
  };
}
