/** @module `npm run export`: exports a pattern's data to a file. */
import { readCommandLine } from "../../command-support/command-line.ts";
import { commandText } from "../../command-support/install-location.ts";
import { exportAll } from "./export-all.ts";
import { describeExclusions } from "./restore-notices.ts";
import { COPY_OPTIONS, FILE_OPERAND, runCopy } from "./shared-options.ts";

const { options, operands } = readCommandLine({
  usage: commandText("export"),
  summary:
    "Exports a pattern's data to a file, or with --all a full backup to a folder. Run the command again to resume an interrupted export.",
  options: {
    ...COPY_OPTIONS,
    prefix: {
      kind: "text",
      value: "TEXT",
      help: "only keys, ids, boards, policies or topics with this prefix",
    },
  },
  operands: FILE_OPERAND,
  more: `${describeExclusions({ patterns: null, tenants: null })}

Each store of bloom-sstable is exported from one snapshot, so its batches stay whole. The other
patterns have no snapshot: records that change during the export may not agree with each other.

Content types and the digits of numbers are copied exactly. Items lose their white space, escapes,
duplicate fields and the order of fields with numeric names. The export fails if an item that
another program wrote exceeds the API's limits, because import would reject it, and if a store or
tenant that you name has no data.

A file gets its name only when it is complete. A repeated export of one file resumes if the earlier
lines are unchanged, and otherwise starts over; --all always starts over. With --unchecked, both
keep what was exported, so the result has values from both runs. A store is the exception: it
continues in its snapshot, and starts over if that has ended and the store has changed.`,
});

await runCopy(
  { options, operands },
  {
    all: exportAll,
    async one(adapter, copy) {
      const { records, isComplete } = await adapter.exportTo(copy);
      const count = records.toLocaleString("en-US");
      const emptyResultHint =
        records > 0 || !isComplete
          ? ""
          : " Check for a typo, and that the API key belongs to the tenant that owns the data.";
      return { isComplete, text: `${copy.file} has ${count} records.${emptyResultHint}` };
    },
  },
);
