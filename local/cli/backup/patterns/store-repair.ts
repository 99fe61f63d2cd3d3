/** @module Restores a store's keys one by one. Unlike a batch, this also replaces a key that is damaged. */
import { sequenceAt } from "../../../../shared/protocols/records/store-sequence.ts";
import { getRejectionUnlessPresent, type Line, writeEach } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import type { KeyRecord } from "./key-record.ts";
import { type KeyValueTarget, toBatchItem } from "./key-values.ts";

/** Returns the highest version in a backup. If it does not name its snapshot, the end of its export is the best estimate. */
export const snapshotVersion = ({
  backupAtMs = 0,
  snapshotName,
}: Pick<KeyValueTarget, "backupAtMs" | "snapshotName">): string =>
  snapshotName ?? `${sequenceAt(backupAtMs, 1)}`;

/** @throws EntryRejectedError, ServiceFailed */
export function restoreEach(
  client: TargetClient,
  target: KeyValueTarget,
  lines: readonly Line<KeyRecord>[],
): Promise<void> {
  const { store } = target;
  const snapshot = snapshotVersion(target);
  return writeEach(
    lines,
    ({ key }) => key,
    async (record) => {
      const { error } = await client.request("POST /bloom-sstable/stores/{store}/restore", {
        path: { store },
        body: { ...toBatchItem(record), snapshot },
      });
      if (error?.code === "precondition_failed") target.run?.noteKept(record.key);
      return getRejectionUnlessPresent(error, target);
    },
  );
}
