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
    "Imports a file into a pattern, overwriting records with the same name. --all restores a backup and keeps newer writes. Run the command again to resume an interrupted import.",
  options: {
    ...COPY_OPTIONS,
    board: {
      kind: "text",
      value: "NAME",
      help: "import a CSV file with the columns member,score into this board",
    },
  },
  operands: COPY_FILE,
  more: `A key-value line: {"key":"greeting","value":"Hello"}
Optional: "contentType", "valueBase64" instead of "value", and "expiresAt":"2027-01-31T12:00:00Z".
To see the format of another pattern, export it.`,
});

await runCopy(
  { options, operands },
  {
    all: importAll,
    async one(copied, copy, { tenants, keyTenant }) {
      const { records, expired, isComplete } = await copied.importFrom(copy);
      const left = expired === 0 ? "" : ` ${expired} were skipped because they have expired.`;
      const written = `${records.toLocaleString("en-US")} records were written.${left}`;
      const notices = otherTenantsNotice(tenants ?? [], keyTenant);
      return { isComplete, text: [written, ...notices].join("\n") };
    },
  },
);
