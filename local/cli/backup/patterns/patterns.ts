/** @module The patterns that can be exported and imported, and the adapter for each. */

import { type Comparison, compareTarget } from "../compare-target.ts";
import { type ExportResult, exportFile, type TransferOptions } from "../export-file.ts";
import { type ImportResult, importFile } from "../import-file.ts";
import type { AdapterOptions, PatternAdapter } from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { type CsvOptions, createCsvReader } from "./board-csv.ts";
import { createBoardsAdapter } from "./boards.ts";
import { createItemsAdapter } from "./items.ts";
import {
  createKeyValueAdapter,
  KEY_VALUE_NAMES,
  type KeyValuePattern,
  type KeyValueTarget,
} from "./key-values.ts";
import { createPoliciesAdapter } from "./policies.ts";
import { importIntoStore } from "./store-import.ts";
import { createSnapshotReader } from "./store-pages.ts";
import { assertStoreExists } from "./stores.ts";
import { createTopicsAdapter } from "./topic-definitions.ts";

export interface FileTransfer {
  exportTo(copy: TransferOptions): Promise<ExportResult>;
  importFrom(copy: TransferOptions): Promise<ImportResult>;
  compareWith(copy: TransferOptions): Promise<Comparison | "empty">;
}

const NON_KEY_VALUE_TRANSFERS: Readonly<
  Record<NonKeyValuePattern, (client: TargetClient, target: CopyTarget) => FileTransfer>
> = {
  "cache-aside": (client, target) => toFileTransfer(() => createItemsAdapter(client, target)),
  leaderboard: (client, target) =>
    toFileTransfer(() => {
      const { csv, log } = target;
      return {
        ...createBoardsAdapter(client, target),
        ...(csv && { readLines: createCsvReader(csv, log) }),
      };
    }),
  "line-streams": (client, target) => toFileTransfer(() => createTopicsAdapter(client, target)),
  "rate-limiting": (client, target) => toFileTransfer(() => createPoliciesAdapter(client, target)),
};

type NonKeyValuePattern = "cache-aside" | "leaderboard" | "line-streams" | "rate-limiting";

export type ExportablePattern = KeyValuePattern | NonKeyValuePattern;

export const EXPORTABLE_PATTERNS = [
  ...KEY_VALUE_NAMES,
  ...Object.keys(NON_KEY_VALUE_TRANSFERS),
] as readonly ExportablePattern[];

/** User-facing reasons why the remaining patterns cannot be exported. */
export const NOT_EXPORTABLE_REASONS: Readonly<Record<string, string>> = {
  "distributed-lock": "Locks expire within a day, and their holders would not know about the copy.",
  "session-store":
    "Sessions expire, and the service does not store their ids, so users sign in again.",
};

export interface CopyTarget extends AdapterOptions {
  readonly pattern: ExportablePattern;
  /** The store name for bloom-sstable, and empty for other patterns. */
  readonly store: string;
  /** If set, the file is a CSV table of a board's scores. */
  readonly csv?: CsvOptions;
}

export function createTransfer(client: TargetClient, target: CopyTarget): FileTransfer {
  const { pattern } = target;
  if (pattern in NON_KEY_VALUE_TRANSFERS)
    return NON_KEY_VALUE_TRANSFERS[pattern as NonKeyValuePattern](client, target);
  if (pattern === "bloom-sstable") return createStoreTransfer(client, { ...target, pattern });
  return toFileTransfer(() =>
    createKeyValueAdapter(client, { ...target, pattern: pattern as KeyValuePattern }),
  );
}

function createStoreTransfer(client: TargetClient, target: KeyValueTarget): FileTransfer {
  const adapter = createKeyValueAdapter(client, target);
  return {
    async exportTo(copy) {
      if (!target.isBackup) await assertStoreExists(client, target.store);
      const withSnapshot = () => ({ ...adapter, read: createSnapshotReader(client, target) });
      return await exportFile(copy, withSnapshot);
    },
    importFrom: (copy) => importIntoStore(client, target, copy),
    compareWith: (copy) => compareTarget(copy, adapter),
  };
}

const toFileTransfer = <Entry>(adapter: () => PatternAdapter<Entry>): FileTransfer => ({
  exportTo: (copy) => exportFile(copy, adapter),
  importFrom: (copy) => importFile(copy, adapter()),
  compareWith: (copy) => compareTarget(copy, adapter()),
});
