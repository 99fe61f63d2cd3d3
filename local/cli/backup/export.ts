/** @module `npm run export`: exports a pattern's data to a file. */

import { formatCount } from "../../../shared/kernel/format-count.ts";
import { readCommandLine } from "../../command-support/command-line.ts";
import { commandText } from "../../command-support/install-location.ts";
import { exportAll } from "./export-all.ts";
import { assertIsNewFile } from "./export-file.ts";
import { withExportLock } from "./export-lock.ts";
import { describeExclusions } from "./restore-notices.ts";
import { COPY_OPTIONS, FILE_OPERAND, RETRY_HELP, runCopy } from "./shared-options.ts";

const { options, operands } = readCommandLine({
  usage: commandText("export"),
  summary:
    "Exports a pattern's data to a file, or with --all a full backup to a folder. After an interruption, run the command again: one file resumes, but --all starts over.",
  options: {
    ...COPY_OPTIONS,
    prefix: {
      kind: "text",
      value: "TEXT",
      help: "only keys, ids, boards, policies or topics with this prefix",
    },
  },
  operands: FILE_OPERAND,
  more: `${describeExclusions({ patterns: null })}
  - stores that have not been used since 0.1.0. Read one key from such a store to have it listed
  - policies in Durable Objects that have not been used since before 0.17.0, if their tenant has no
    API key and no other data. Export them with --tenant
  - patterns without a configured database, and perhaps keys that expire during the export
  - items, if the Worker bundles neither patterns nor cacheAside, and so has no Postgres driver
  - locally, stores that one Wrangler process creates in another

Each store of bloom-sstable is exported from one snapshot, so its batches stay whole. The other
patterns have no snapshot: records that change during the export may not agree with each other.
If a board keeps changing and may be missing members, the export is written, but exits with 1.
A long ranking is read up to five times, but members who join or leave meanwhile can hide a missing one.
An export of a store with an unfinished import exits with 1 too.
With --pattern bloom-sstable, you can back up the stores while Redis or Postgres is down.

Content types and the digits of numbers are copied exactly. Items lose their white space, escapes,
duplicate fields and the order of fields with numeric names. If SQL has made an item larger or
deeper than the API allows, the export warns and exits with 0. That item will be skipped by
import --all, and an import of the single file is rejected.

The export fails if a store or tenant that you name has no data, or if another export is writing
the same file or folder.

What --all costs for each tenant that has the following, besides a lookup of its policies:
                          Redis commands    Requests
                          export  import    export  import
  one key in the ring          6      31         1       2
  one key in the quorum        6      38         1       2
  one key in the shards        3      10         1       2
  a store with one key         0       0         3       3
  one item                     0       1         1       2
  a board with one score       4      19         2       6
  a topic                     20      20         3       4
  a policy                     3      14         1       4
Listing a tenant's keys takes at least 1,000 commands in the ring, 130 in the quorum and 1,300 in the
shards. The export lists one tenant as a check, and any with over 100 keys in one page of its scan.
It lists every tenant while a node is down or a migration keeps moving keys.

${RETRY_HELP}

A file gets its name only when it is complete. A repeated export of one file resumes if the earlier
lines are unchanged, and otherwise starts over; --all starts over. With --unchecked, both
keep what was exported, so the result has values from both runs. A store is the exception: it
continues in its snapshot, and starts over if that has ended and the store has changed.`,
});

await runCopy(
  { command: "export", options, operands },
  {
    all: exportAll,
    async one(adapter, copy) {
      assertIsNewFile(copy.file);
      const result = await withExportLock(copy.file, () => adapter.exportTo(copy));
      const { records, isComplete } = result;
      const count = formatCount(records, "record");
      if (result.isComplete && result.gaps)
        throw new Error(`${copy.file} has ${count}, but is incomplete. ${result.gaps.join(" ")}`);
      const emptyResultHint =
        records > 0 || !isComplete
          ? ""
          : " Check for a typo, and that the API key belongs to the tenant that owns the data.";
      return { isComplete, text: `${copy.file} has ${count}.${emptyResultHint}` };
    },
  },
);
