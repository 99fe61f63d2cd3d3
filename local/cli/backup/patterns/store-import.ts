/**
 * @module
 * Imports into a store, and warns if a single file goes into one that is in use. A key that a later batch has deleted comes back while that batch's other
 * writes may stay, which leaves the store in a state that the app never produced.
 */

import { shellQuote } from "../../../command-support/suggest-command.ts";
import { type PatternAdapter, ServiceFailed } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import type { KeyRecord } from "./key-record.ts";
import { createKeyValueAdapter, type KeyValueTarget } from "./key-values.ts";
import { createBatchWriter } from "./store-batches.ts";
import { displayName, storeOption } from "./stores.ts";

export function createStoreImporter(
  client: TargetClient,
  target: KeyValueTarget,
): PatternAdapter<KeyRecord> {
  const writeBatches = createBatchWriter(client, target);
  let needsCheck = target.log !== undefined && !target.isBackup;
  return createKeyValueAdapter(client, target, async (lines) => {
    if (needsCheck && (await hasKeys(client, target.store))) target.log?.(describeRisk(target));
    needsCheck = false;
    return await writeBatches(lines);
  });
}

function describeRisk({ store }: KeyValueTarget): string {
  const name = shellQuote(displayName(store));
  return [
    `Warning: the store ${name} is not empty, so keys that were deleted after the export come back beside newer values.`,
    "Keys that are in the file are overwritten.",
    `To return to a backup exactly, pause the store's writers and import the backup with --all ${storeOption(store)} --replace, which discards newer writes.`,
  ].join(" ");
}

/**
 * A damaged store has keys. Returns false if the store cannot be listed for another reason, such as a missing scope.
 *
 * @throws ServiceFailed if it is unavailable, so that the first write does not wait for it all over again
 */
async function hasKeys(client: TargetClient, store: string): Promise<boolean> {
  // A page can be empty if it has scanned only deleted keys.
  for (let cursor: string | null = ""; cursor !== null; ) {
    const page: { cursor: string; limit: number } = { cursor, limit: 1 };
    const { data, error } = await client.request("GET /bloom-sstable/stores/{store}/keys", {
      path: { store },
      query: { ...page, values: "false" },
    });
    if (error?.retryable) throw new ServiceFailed(error);
    if (data === undefined) return error.code === "corrupt";
    if (data.items.length > 0) return true;
    cursor = data.cursor;
  }
  return false;
}
