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
import { displayName, hasKeys, storeOption } from "./stores.ts";

export function createStoreImporter(
  client: TargetClient,
  target: KeyValueTarget,
): PatternAdapter<KeyRecord> {
  const writeBatches = createBatchWriter(client, target);
  let needsCheck = target.log !== undefined && !target.isBackup;
  return createKeyValueAdapter(client, target, async (lines) => {
    if (needsCheck && (await hasKeys(client, target.store).catch(falseIfForbidden)))
      target.log?.(describeRisk(target));
    needsCheck = false;
    return await writeBatches(lines);
  });
}

/** An API key may lack the `read` scope. An outage is thrown, so that the first write does not wait for it all over again. */
function falseIfForbidden(error: unknown): false {
  if (error instanceof ServiceFailed && !error.isTransient) return false;
  throw error;
}

function describeRisk({ store }: KeyValueTarget): string {
  const name = shellQuote(displayName(store));
  return [
    `Warning: the store ${name} is not empty, so keys that were deleted after the export come back beside newer values.`,
    "Keys that are in the file are overwritten.",
    `To return to a backup exactly, pause the store's writers and import the backup with --all ${storeOption(store)} --replace, which discards newer writes.`,
  ].join(" ");
}
