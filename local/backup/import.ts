/**
 * @module
 * `npm run import`: writes the records of a file into a pattern.
 */
import { readCommandLine } from "../command/command-line.ts";
import { commandText } from "../command/install-location.ts";
import { importAll } from "./full-backup.ts";
import { otherTenantsNotice } from "./restore-notices.ts";
import { COPY_FILE, COPY_OPTIONS, runCopy } from "./shared-options.ts";

const { options, operands } = readCommandLine({
  usage: commandText("import"),
  summary:
    "Writes the records of a file into a pattern, over those with the same name. --all restores a backup, and keeps what was written since. An interrupted copy goes on when the command is repeated.",
  options: {
    ...COPY_OPTIONS,
    board: {
      kind: "text",
      value: "NAME",
      help: "the file is CSV with the columns member,score, for this board",
    },
  },
  operands: COPY_FILE,
  more: `A line with a key: {"key":"greeting","value":"Hello"}
Also: "contentType", "valueBase64" instead of "value", and "expiresAt":"2027-01-31T12:00:00Z".
For the lines of other patterns see a file that export has written.`,
});

await runCopy(
  { options, operands },
  {
    all: importAll,
    async one(copied, copy, { tenants, keyTenant }) {
      const { records, expired, isComplete } = await copied.importFrom(copy);
      const left = expired === 0 ? "" : ` ${expired} were left out: they have expired.`;
      const written = `${records.toLocaleString("en-US")} records were written.${left}`;
      const notices = otherTenantsNotice(tenants ?? [], keyTenant);
      return { isComplete, text: [written, ...notices].join("\n") };
    },
  },
);
