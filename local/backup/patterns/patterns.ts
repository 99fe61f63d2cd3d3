/** @module The patterns that can be exported and imported, and the adapter for each. */
import type { Client } from "../../../shared/client/index.ts";
import { type Copy, type Exported, exportFile } from "../export-file.ts";
import { type Imported, importFile } from "../import-file.ts";
import type { Copied, Part } from "../pattern-adapter.ts";
import { csvLines } from "./board-csv.ts";
import { boardsAt } from "./boards.ts";
import { itemsAt } from "./items.ts";
import { expectStore, KEY_VALUE_NAMES, type KeyValuePattern, keyValuesAt } from "./key-values.ts";
import { policiesAt } from "./policies.ts";
import { topicsAt } from "./topic-definitions.ts";

export interface CopiedFile {
  exportTo(copy: Copy): Promise<Exported>;
  importFrom(copy: Copy): Promise<Imported>;
}

const OTHERS: Readonly<Record<OtherPattern, (client: Client, place: CopyTarget) => CopiedFile>> = {
  "cache-aside": (client, place) => inFile(() => itemsAt(client, place)),
  leaderboard: (client, place) =>
    inFile(() => {
      const { board } = place;
      return {
        ...boardsAt(client, place),
        ...(board && { linesOf: (file: string) => csvLines(file, { ...place, board }) }),
      };
    }),
  "line-streams": (client, place) => inFile(() => topicsAt(client, place)),
  "rate-limiting": (client, place) => inFile(() => policiesAt(client, place)),
};

type OtherPattern = "cache-aside" | "leaderboard" | "line-streams" | "rate-limiting";

export type CopiedPattern = KeyValuePattern | OtherPattern;

export const COPIED_NAMES = [
  ...KEY_VALUE_NAMES,
  ...Object.keys(OTHERS),
] as readonly CopiedPattern[];

/** User-facing reasons why the remaining patterns cannot be exported. */
export const WHY_NOT_COPIED: Readonly<Record<string, string>> = {
  "distributed-lock": "Locks expire within a day, and their holders would not know about the copy.",
  "session-store":
    "Sessions expire, and the service does not store their ids, so users sign in again.",
};

export interface CopyTarget extends Part {
  readonly pattern: CopiedPattern;
  /** The store name for bloom-sstable, and empty for other patterns. */
  readonly store: string;
  /** If set, the file is a CSV table of this board's scores. */
  readonly board?: string;
}

export function copiedAt(client: Client, place: CopyTarget): CopiedFile {
  const { pattern, store } = place;
  if (pattern in OTHERS) return OTHERS[pattern as OtherPattern](client, place);
  const keys = inFile(() => keyValuesAt(client, { ...place, pattern: pattern as KeyValuePattern }));
  if (store === "" || place.isBackup) return keys;
  return {
    ...keys,
    exportTo: (copy) => expectStore(client, store).then(() => keys.exportTo(copy)),
  };
}

const inFile = <Entry>(copied: () => Copied<Entry>): CopiedFile => ({
  exportTo: (copy) => exportFile(copy, copied),
  importFrom: (copy) => importFile(copy, copied()),
});
