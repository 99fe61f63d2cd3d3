/**
 * @module
 * Imports a file into a store. A single file gets a warning if the store is in use: a key that a later batch has deleted
 * comes back while that batch's other writes may stay, which leaves the store in a state that the app never produced.
 */

import { hash } from "node:crypto";
import { shellQuote } from "../../../command-support/suggest-command.ts";
import type { TransferOptions } from "../export-file.ts";
import { type ImportResult, importFile } from "../import-file.ts";
import { ServiceFailed } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { type BatchWriter, createKeyValueAdapter, type KeyValueTarget } from "./key-values.ts";
import { createBatchWriter } from "./store-batches.ts";
import { StoreRun } from "./store-run.ts";
import { displayName, hasKeys, storeOption } from "./stores.ts";

/** @throws ServiceFailed, or an Error with a user-facing message */
export async function importIntoStore(
  client: TargetClient,
  target: KeyValueTarget,
  options: TransferOptions,
): Promise<ImportResult> {
  // A backup's run begins earlier, before its idempotency records.
  if (target.isBackup)
    return await importFile(
      options,
      createKeyValueAdapter(client, target, createBatchWriter(client, target)),
    );
  const { store } = target;
  const run = new StoreRun(client, { store, source: hash("sha256", options.file), mode: "file" });
  let hasBegun: boolean | undefined;
  let writeBatches: BatchWriter | undefined;
  // Not before the first write, so that an invalid file changes nothing.
  const adapter = createKeyValueAdapter(client, target, async (lines) => {
    hasBegun ??= await begin(client, target, run);
    writeBatches ??= createBatchWriter(client, hasBegun ? { ...target, run } : target);
    return await writeBatches(lines);
  });
  const result = await importFile(options, adapter);
  // An earlier run may have stopped after its last write.
  if (result.records > 0) hasBegun ??= await begin(client, target, run);
  if (result.isComplete && hasBegun) await run.complete();
  return result;
}

/** Returns false if another import is unfinished. This file must not end that one, whose keys would still be missing. */
async function begin(client: TargetClient, target: KeyValueTarget, run: StoreRun) {
  const { kind, earlier } = await run.beginIfNew();
  if (kind === "begun") return true;
  if (target.log !== undefined && (await hasKeys(client, target.store).catch(falseIfForbidden)))
    target.log(describeRisk(target));
  if (earlier?.isComplete === false && earlier.source !== run.source) {
    target.log?.(
      'Warning: another import into this store is unfinished, so its timers stay paused. See "An import was abandoned" in docs/recovery.md.',
    );
    return false;
  }
  await run.begin();
  return true;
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
