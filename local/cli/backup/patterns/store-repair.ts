/** @module Restores a store's keys one by one. Unlike a batch, this also replaces a key that is damaged. */
import { sequenceAt } from "../../../../shared/protocols/records/store-sequence.ts";
import { getRejectionUnlessPresent, type Line, writeEach } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import type { KeyRecord } from "./key-record.ts";
import { type KeyValueTarget, toBatchItem } from "./key-values.ts";

/** @throws EntryRejectedError, ServiceFailed */
export function restoreEach(
  client: TargetClient,
  target: KeyValueTarget,
  lines: readonly Line<KeyRecord>[],
): Promise<void> {
  // For a backup that does not name its snapshot, the time at which its export ended is the best estimate.
  const { store, backupAtMs = 0, snapshotName: snapshot = `${sequenceAt(backupAtMs, 1)}` } = target;
  return writeEach(
    lines,
    ({ key }) => key,
    async (record) => {
      const { error } = await client.request("POST /bloom-sstable/stores/{store}/restore", {
        path: { store },
        body: { ...toBatchItem(record), snapshot },
      });
      return getRejectionUnlessPresent(error, target);
    },
  );
}
