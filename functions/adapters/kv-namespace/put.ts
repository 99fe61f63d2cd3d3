/**
 * @module
 * `put`: checks the arguments against the rules of Workers KV and the limits of a store, and writes the key.
 */
import { LIMITS } from "../../../shared/limits.ts";
import { type RawStore, toRawValue } from "../raw-store.ts";
import { attachMetadata } from "./metadata.ts";

/** The minimum of Workers KV. A store has none, but code that runs here should also run there. */
const TTL_SECONDS_MIN = 60;
const TTL_SECONDS_MAX = LIMITS.ttlMs / 1_000;

export async function put(
  store: RawStore,
  key: string,
  value: unknown,
  options?: KVNamespacePutOptions,
): Promise<void> {
  const expiration = toExpiration(options ?? {}, Math.floor(Date.now() / 1_000));
  const content = toRawValue(
    value instanceof ReadableStream ? await readAll(value) : coerce(value),
  );
  if (content === null) {
    throw new TypeError(
      "The value must be a string, an ArrayBuffer, an ArrayBufferView or a ReadableStream.",
    );
  }
  const stored = attachMetadata(content, options?.metadata);
  if (stored.body.length > LIMITS.valueBytes) throw tooLarge();
  const ttlMs = expiration === undefined ? undefined : expiration * 1_000 - Date.now();
  await store.set(key, stored, { ttlMs });
}

/** JavaScript code often puts a number, which Workers KV converts to a string. */
function coerce(value: unknown): unknown {
  return value === undefined || Object(value) === value ? value : String(value);
}

/** In seconds since the epoch. As in Workers KV, `expirationTtl` takes precedence. */
function toExpiration(
  { expiration, expirationTtl }: KVNamespacePutOptions,
  now: number,
): number | undefined {
  if (expiration === undefined && expirationTtl === undefined) return undefined;
  const isRelative = expirationTtl !== undefined;
  const ttl = isRelative ? Math.trunc(expirationTtl) : Math.trunc(Number(expiration)) - now;
  if (ttl >= TTL_SECONDS_MIN && ttl <= TTL_SECONDS_MAX) return now + ttl;
  const range = `${TTL_SECONDS_MIN} seconds to 366 days`;
  throw new RangeError(
    isRelative
      ? `expirationTtl must be ${range}, but is ${expirationTtl} seconds.`
      : `expiration must be ${range} from now, in seconds since the epoch, but is ${expiration}.`,
  );
}

/** Cancels the stream as soon as it exceeds the limit, so that a large upload cannot exhaust the memory. */
async function readAll(stream: ReadableStream): Promise<ArrayBuffer> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of stream) {
    const bytes = typeof chunk === "string" ? undefined : toRawValue(chunk)?.body;
    if (bytes === undefined) throw new TypeError("The stream must consist of bytes.");
    size += bytes.length;
    if (size > LIMITS.valueBytes) throw tooLarge();
    chunks.push(bytes);
  }
  return await new Blob(chunks).arrayBuffer();
}

function tooLarge(): RangeError {
  return new RangeError(
    `The value and its metadata must be at most ${LIMITS.valueBytes} bytes (256 KiB) together. Keep larger values in R2 or Workers KV.`,
  );
}
