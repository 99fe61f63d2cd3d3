/**
 * @module
 * `npm run export`: copies what a pattern has into a file.
 */
import { readCommandLine } from "../command/command-line.ts";
import { commandText } from "../command/install-location.ts";
import { exportAll } from "./full-backup.ts";
import { leftOutOf } from "./restore-notices.ts";
import { COPY_FILE, COPY_OPTIONS, runCopy } from "./shared-options.ts";

const { options, operands } = readCommandLine({
  usage: commandText("export"),
  summary:
    "Copies what a pattern has into a file, or with --all a backup into a folder. An interrupted copy goes on when the command is repeated.",
  options: {
    ...COPY_OPTIONS,
    prefix: {
      kind: "text",
      value: "TEXT",
      help: "only keys, ids, boards, policies or topics that begin with this",
    },
  },
  operands: COPY_FILE,
  more: leftOutOf({ patterns: null, tenants: null }),
});

await runCopy(
  { options, operands },
  {
    all: exportAll,
    async one(copied, copy) {
      const { records, isComplete } = await copied.exportTo(copy);
      const count = records.toLocaleString("en-US");
      const doubt =
        records > 0 || !isComplete
          ? ""
          : " Is there a typing error? Is it a key of the tenant that has the data?";
      return { isComplete, text: `${copy.file} has ${count} records.${doubt}` };
    },
  },
);
