/**
 * @module
 * `edge-kv-patterns/kv-namespace`: the interface of Workers KV, on `kv.store`.
 */
import { type AnyStore, rawStore } from "../raw-store.ts";
import { type GetOptions, getBulk, getOne } from "./get.ts";
import { list } from "./list.ts";
import { put } from "./put.ts";

/**
 * Returns a strongly consistent `KVNamespace` that keeps its keys in a store. Unlike Workers KV, it lives in one location,
 * a value and its metadata are limited to 256 KiB together, and an expiration can be at most 366 days away.
 *
 * @example
 * const OAUTH_KV = kvNamespace(patterns(env).store("oauth"));
 */
export function kvNamespace<Key extends string = string>(store: AnyStore): KVNamespace<Key> {
  const raw = rawStore(store, "The argument of kvNamespace");
  // Like Workers KV, it converts any key to a string.
  const namespace: Record<keyof KVNamespace, unknown> = {
    async get(key: string | string[], options: GetOptions) {
      if (!Array.isArray(key)) return (await getOne(raw, String(key), options)).value;
      const entries = await getBulk(raw, key.map(String), options);
      return new Map(entries.map(([name, found]) => [name, found === null ? null : found.value]));
    },
    async getWithMetadata(key: string | string[], options: GetOptions) {
      if (Array.isArray(key)) return new Map(await getBulk(raw, key.map(String), options));
      return { ...(await getOne(raw, String(key), options)), cacheStatus: null };
    },
    put: (key: string, value: unknown, options?: KVNamespacePutOptions) =>
      put(raw, String(key), value, options),
    delete: (key: string) => store.delete(String(key)),
    list: (options?: KVNamespaceListOptions) => list(raw, options),
  };
  // The overloads of `get` derive its result from `type`, which no single signature can express.
  return namespace as KVNamespace<Key>;
}
