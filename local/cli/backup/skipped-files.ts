/** @module Names what a plain `import --all` has left alone, and says how to restore it after all. */
import { formatSource } from "./backup-folder.ts";
import { storeOption } from "./patterns/stores.ts";
import type { RestoreReport, SkipReason } from "./restore-steps.ts";

const REASONS: Readonly<Record<SkipReason, string>> = {
  "in use": "it is not empty, and has changed since the backup",
  changed: "it was restored from this backup before, and has changed since",
  "other import": "another import into it is unfinished",
  emptied: "its keys have been deleted, perhaps on purpose",
  erased: "it has been erased",
};

const isEmpty = ({ reason }: { readonly reason: SkipReason }) =>
  reason === "emptied" || reason === "erased";

export function describeSkipped(skipped: RestoreReport["skipped"]): string[] {
  const empty = skipped.find(isEmpty)?.file;
  const inUse = skipped.filter((one) => !isEmpty(one)).map(({ file }) => file);
  const store = inUse.find(({ pattern }) => pattern === "bloom-sstable");
  return [
    ...skipped.map(({ file, reason }) => `Skipped ${formatSource(file)}: ${REASONS[reason]}.`),
    empty &&
      `If a store was emptied or erased by mistake, restore it by name, as with ${storeOption(empty.store)}.`,
    inUse.length > 0 &&
      "To add the records that data in use lacks, pass --merge, with --pattern, --tenant or --store to choose where. That brings back what was deleted since the backup, and keeps live values, even a balance that has restarted from zero.",
    store &&
      `To return a store to the backup instead, pause its writers and pass ${storeOption(store.store)} --replace, which discards newer writes.`,
  ].filter((sentence) => typeof sentence === "string");
}
