/** @module Restores a store's keys one by one. Unlike a batch, this also replaces a key that is damaged. */
import { sequenceAt } from "../../../../shared/protocols/records/store-sequence.ts";
import { getRejectionUnlessPresent, type Line, writeEach } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import type { KeyRecord } from "./key-record.ts";
import { type KeyValueTarget, toTtl } from "./key-values.ts";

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
    async ({ key, contentType, value, expiresAtMs }) => {
      const valueBase64 = Buffer.from(value).toString("base64");
      const { error } = await client.request("POST /bloom-sstable/stores/{store}/restore", {
        path: { store },
        body: { key, contentType, valueBase64, ...toTtl(expiresAtMs), snapshot },
      });
      return getRejectionUnlessPresent(error, target);
    },
  );
}
