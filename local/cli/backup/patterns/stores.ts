/**
 * @module
 * Lists, names and clears the stores of bloom-sstable. All names here are stored names, so nothing may go through
 * `client.store()`, which would escape them a second time.
 */

import { randomUUID } from "node:crypto";
import { originalName } from "../../../../shared/client/methods/stored-name.ts";
import { clearKeys } from "../../../../shared/client/patterns/bloom-sstable/clear-keys.ts";
import { NAME } from "../../../../shared/kernel/name-rule.ts";
import { shellQuote } from "../../../command-support/suggest-command.ts";
import { ServiceFailed } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { PAGE_SIZE } from "./key-values.ts";

/** The names of the stores of bloom-sstable. @throws ServiceFailed */
export async function listStores(client: TargetClient): Promise<string[]> {
  const stores: string[] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const query: { cursor: string; limit: number } = { cursor, limit: PAGE_SIZE };
    const { data, error } = await client.request("GET /bloom-sstable/stores", { query });
    if (data === undefined) throw new ServiceFailed(error);
    stores.push(...data.stores.map(({ store }) => store));
    cursor = data.cursor;
  }
  return stores;
}

/** Returns the name that the app uses, unless it is unknown, unsafe to print, or would mean another store to `--store`. */
export function displayName(store: string): string {
  const name = originalName(store);
  return name === null || /\p{C}/u.test(name) || NAME.test(name) ? store : name;
}

/** Returns the `--store` option for a printed command. A separate value that starts with a dash would be taken for an option. */
export function storeOption(store: string): string {
  const name = displayName(store);
  return `--store${name.startsWith("-") ? "=" : " "}${shellQuote(name)}`;
}

const LISTED_STORES_MAX = 20;

const quoteIfUnclear = (name: string) => (/[\s,]/.test(name) ? JSON.stringify(name) : name);

export function formatStoreNames(stores: readonly string[]): string {
  const names = stores.slice(0, LISTED_STORES_MAX).map(displayName).map(quoteIfUnclear).join(", ");
  const omitted = stores.length - LISTED_STORES_MAX;
  return omitted > 0 ? `${names} and ${omitted.toLocaleString("en-US")} more` : names;
}

/** Throws an error with a user-facing message if the store has never been written to. */
export async function assertStoreExists(client: TargetClient, store: string): Promise<void> {
  // A store whose data predates the store list appears in it only after a call such as this one.
  const first = await client.request("GET /bloom-sstable/stores/{store}/keys", {
    path: { store },
    query: { limit: 1 },
  });
  if (first.data === undefined) throw new ServiceFailed(first.error);
  if (first.data.items.length > 0 || first.data.cursor !== null) return;
  const stores = await listStores(client);
  if (stores.includes(store)) return;
  const hint =
    stores.length > 0
      ? `Its stores: ${formatStoreNames(stores)}.`
      : "Check that this is the right API key.";
  throw new Error(`This tenant has no store ${displayName(store)}. ${hint}`);
}

/** A damaged store has keys. @throws ServiceFailed */
export async function hasKeys(client: TargetClient, store: string): Promise<boolean> {
  // A page can be empty if it has scanned only deleted keys.
  for (let cursor: string | null = ""; cursor !== null;) {
    const page: { cursor: string; limit: number } = { cursor, limit: 1 };
    const { data, error } = await client.request("GET /bloom-sstable/stores/{store}/keys", {
      path: { store },
      query: { ...page, values: "false" },
    });
    if (error?.code === "corrupt") return true;
    if (data === undefined) throw new ServiceFailed(error);
    if (data.items.length > 0) return true;
    cursor = data.cursor;
  }
  return false;
}

/**
 * Deletes all keys of a store, or stops early if the signal aborts. Returns the versions of its batches.
 *
 * @throws ServiceFailed
 */
export async function clearStore(
  client: TargetClient,
  store: string,
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const path = { store };
  const versions = new Set<string>();
  await clearKeys({
    async list({ cursor, limit }) {
      if (signal.aborted) return { items: [], cursor: null };
      const query = { cursor: cursor ?? "", limit, values: "false" } as const;
      const { data, error } = await client.request("GET /bloom-sstable/stores/{store}/keys", {
        path,
        query,
      });
      if (data === undefined) throw new ServiceFailed(error);
      return { items: data.items.map((item) => ({ ...item, value: null })), cursor: data.cursor };
    },
    async batch(operations) {
      const { data, error } = await client.request("POST /bloom-sstable/stores/{store}/batch", {
        path,
        body: { operations },
        // The store remembers this key for a day. It would forget the default one during a large restore.
        idempotencyKey: randomUUID(),
      });
      if (data === undefined) throw new ServiceFailed(error);
      versions.add(data.version);
    },
  });
  return versions;
}
