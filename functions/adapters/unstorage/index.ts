/**
 * @module
 * `edge-kv-patterns/unstorage`: an unstorage driver for `kv.store`. It declares its own types, so that it needs no dependency.
 */
import {
  checkOptions,
  rejectIgnoredGuards,
} from "../../../shared/client/methods/unknown-options.ts";
import { KvError } from "../../../shared/client/problem.ts";
import { LIMITS } from "../../../shared/limits.ts";
import { type AnyStore, type RawValue, rawStore, toRawValue, utf8String } from "../raw-store.ts";

export type { AnyStore } from "../raw-store.ts";

export interface StoreDriverOptions {
  /** A `kv.store(name)`, or a function that returns one. The function is called for each operation. */
  readonly store: AnyStore | (() => AnyStore);
  /** The time to live, in seconds, of items that are written without their own `ttl`. Default: they never expire. */
  readonly ttl?: number | undefined;
}

/** Includes the options that unstorage's Workers KV drivers pass on to Workers KV. */
export interface ItemOptions extends Pick<StoreDriverOptions, "ttl"> {
  /** The time to live, in seconds. */
  readonly expirationTtl?: number | undefined;
  /** When the item expires, in seconds since the epoch. */
  readonly expiration?: number | undefined;
}

/** The part of unstorage's `Driver` that a store supports. It cannot watch keys. */
export interface StoreDriver {
  readonly name: string;
  readonly options: StoreDriverOptions;
  readonly flags: { readonly ttl: boolean };
  getInstance(): AnyStore;
  hasItem(key: string): Promise<boolean>;
  getItem(key: string): Promise<string | null>;
  getItems(items: { key: string }[]): Promise<{ key: string; value: string | null }[]>;
  getItemRaw(key: string): Promise<Uint8Array | null>;
  getMeta(key: string): Promise<{ size: number; ttl?: number } | null>;
  setItem(key: string, value: string, options?: ItemOptions): Promise<void>;
  setItemRaw(key: string, value: unknown, options?: ItemOptions): Promise<void>;
  removeItem(key: string): Promise<void>;
  getKeys(base?: string): Promise<string[]>;
  clear(base?: string): Promise<void>;
}

const KEYS_PER_PAGE = 1_000;
const ITEM_OPTIONS = ["ttl", "expirationTtl", "expiration"];

/**
 * Returns the seconds that the options of Workers KV leave an item, or undefined if they do not apply. As in unstorage's
 * Workers KV driver, `expirationTtl` takes precedence over `ttl`, and `ttl` over `expiration`.
 */
function workersKvTtl(options: ItemOptions | undefined): number | undefined {
  const { expirationTtl, ttl, expiration } = options ?? {};
  if (!expirationTtl && (ttl || !expiration)) return undefined;
  const seconds = Number(expirationTtl || Number(expiration) - Date.now() / 1_000);
  // An item whose time has passed expires at once.
  if (seconds * 1_000 <= LIMITS.ttlMs) return Math.max(seconds, 0.001);
  const name = expirationTtl ? "expirationTtl" : "expiration";
  throw new RangeError(`${name} must be in seconds, and at most 366 days away.`);
}

/**
 * Creates a strongly consistent unstorage driver.
 *
 * @example
 * const storage = createStorage({
 *   driver: storeDriver({ store: () => patterns(env).store("cache") }),
 * });
 */
export default function storeDriver(options: StoreDriverOptions): StoreDriver {
  // Nitro passes a driver the whole configuration of its mount, which names the `driver`.
  checkOptions("The unstorage driver", options, ["store", "ttl", "driver"]);
  const storeOption = options?.store;
  const store = typeof storeOption === "function" ? storeOption : () => storeOption;
  const raw = () => rawStore(store(), "The unstorage driver's option store");
  const toText = (stored: RawValue | null = null) => stored && utf8String(stored.body);

  async function write(key: string, value: unknown, itemOptions?: ItemOptions) {
    const content = toRawValue(value);
    if (content === null) {
      throw new TypeError("setItemRaw takes a string or bytes. Use setItem for other values.");
    }
    rejectIgnoredGuards("The unstorage driver's setItem", itemOptions, ITEM_OPTIONS);
    // As in unstorage's own drivers, 0 means no expiry.
    const ttl = workersKvTtl(itemOptions) ?? itemOptions?.ttl ?? options.ttl ?? 0;
    try {
      await raw().set(key, content, { ttlMs: ttl === 0 ? undefined : ttl * 1_000 });
    } catch (error) {
      if (!(error instanceof KvError) || error.status !== 413) throw error;
      // `setItems` and frameworks write many keys, and the stack trace does not identify this one.
      throw new KvError({
        ...error.problem,
        detail: `${error.detail} The key is ${JSON.stringify(key)}.`,
      });
    }
  }

  return {
    name: "edge-kv-patterns",
    options,
    flags: { ttl: true },
    getInstance: store,
    hasItem: async (key) => (await raw().get(key)) !== null,
    getItem: async (key) => toText(await raw().get(key)),
    async getItems(items) {
      const keys = items.map(({ key }) => key);
      const stored = await raw().getMany(keys);
      return keys.map((key, index) => ({ key, value: toText(stored[index]) }));
    },
    getItemRaw: async (key) => (await raw().get(key))?.body ?? null,
    async getMeta(key) {
      const entry = await raw().entry(key);
      if (entry === null) return null;
      const { value, expiresInMs } = entry;
      const expiry = expiresInMs === undefined ? {} : { ttl: Math.ceil(expiresInMs / 1_000) };
      return { size: value.body.length, ...expiry };
    },
    setItem: write,
    setItemRaw: write,
    async removeItem(key, itemOptions?: unknown) {
      rejectIgnoredGuards("The unstorage driver's removeItem", itemOptions);
      await store().delete(key);
    },
    async getKeys(prefix = "") {
      const keys: string[] = [];
      for await (const { key } of raw().list({ prefix, limit: KEYS_PER_PAGE, values: false })) {
        keys.push(key);
      }
      return keys;
    },
    clear: async (prefix = "") => void (await store().clear({ prefix })),
  };
}
