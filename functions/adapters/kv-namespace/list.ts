/**
 * @module
 * `list`: one page of names, expirations and metadata.
 *
 * A store ends a page early when its values are large. Much code for Workers KV reads only the first page and expects up to
 * 1,000 keys in it, so several pages of the store are joined into one.
 */
import type { ListEntry } from "../../../shared/client/patterns/many-keys.ts";
import type { RawStore, RawValue } from "../raw-store.ts";
import { hasMetadata, splitMetadata } from "./metadata.ts";

const KEYS_MAX = 1_000;
/** Leaves most of the Free plan's 50 subrequests to the app. */
const REQUESTS_MAX = 20;

export async function list(
  store: RawStore,
  options?: KVNamespaceListOptions,
): Promise<KVNamespaceListResult<unknown>> {
  const prefix = options?.prefix ?? "";
  const requested = Math.trunc(options?.limit ?? 0);
  const limit = requested > 0 ? requested : KEYS_MAX;
  const keys: KVNamespaceListKey<unknown>[] = [];
  let cursor = options?.cursor ?? "";
  let values = false;
  for (let requests = 0; requests < REQUESTS_MAX && keys.length < limit; requests += 1) {
    const nowMs = Date.now();
    const page = await store.list({ prefix, cursor, limit: limit - keys.length, values });
    // Metadata is stored with the value, so such a page is read again, with its values.
    if (!values && page.items.some(({ value }) => hasMetadata(value))) {
      values = true;
      continue;
    }
    keys.push(...page.items.map((item) => toListKey(item, nowMs)));
    if (page.cursor === null) return { keys, list_complete: true, cacheStatus: null };
    cursor = page.cursor;
  }
  return { keys, list_complete: false, cursor, cacheStatus: null };
}

function toListKey({ key, value, expiresInMs }: ListEntry<RawValue>, nowMs: number) {
  const { metadata } = splitMetadata(value);
  return {
    name: key,
    ...(expiresInMs !== undefined && { expiration: Math.round((nowMs + expiresInMs) / 1_000) }),
    ...(metadata !== null && { metadata }),
  };
}
