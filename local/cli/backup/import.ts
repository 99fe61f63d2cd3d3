/**
 * @module
 * `npm run import`: writes the records of a file into a pattern.
 */

import { createInterface } from "node:readline";
import { formatCount, wasOrWere } from "../../../shared/kernel/format-count.ts";
import { readCommandLine } from "../../command-support/command-line.ts";
import { commandText } from "../../command-support/install-location.ts";
import type { BackupOptions } from "./backup-folder.ts";
import { importAll } from "./import-all.ts";
import { replaceStores } from "./replace-stores.ts";
import { otherTenantsNotice } from "./restore-notices.ts";
import { COPY_OPTIONS, FILE_OPERAND, RETRY_HELP, runCopy } from "./shared-options.ts";

const { options, operands } = readCommandLine({
  usage: commandText("import"),
  summary:
    "Imports a file into a pattern, overwriting records with the same name. --all restores the parts of a backup that the target has lost. After an interruption, run the command again.",
  options: {
    ...COPY_OPTIONS,
    store: {
      ...COPY_OPTIONS.store,
      help: `${COPY_OPTIONS.store.help}. With --all: restore only this store, even if it was emptied or erased`,
    },
    merge: {
      kind: "flag",
      help: "with --all: also restore into data that is in use. Live keys keep their values, and deleted records come back",
    },
    replace: {
      kind: "flag",
      help: "with --all, and --store or --pattern bloom-sstable: clear the stores first, which undoes newer writes",
    },
    yes: { kind: "flag", help: "with --replace: do not ask for confirmation" },
    board: {
      kind: "text",
      value: "NAME",
      help: "import a CSV file into this board",
    },
    "member-column": {
      kind: "text",
      value: "NAME",
      help: "CSV column of members (default: member)",
    },
    "score-column": { kind: "text", value: "NAME", help: "CSV column of scores (default: score)" },
    scale: {
      kind: "text",
      value: "FACTOR",
      help: "multiply CSV scores by this power of ten: with 100, 12.34 is stored as 1234",
      problem: (factor) =>
        /^10{0,15}$/.test(factor) ? null : "must be a power of ten, such as 100 for two decimals",
    },
  },
  operands: FILE_OPERAND,
  more: `A key-value line: {"key":"greeting","value":"Hello"}
Without a "contentType", the library parses a value that is JSON. "text/plain" keeps it a string.
Optional: "contentType", "valueBase64" instead of "value", and "expiresAt":"2027-01-31T12:00:00Z".
For a store also "timer":{"topic":"due-holds","at":"2027-01-31T12:00:00Z"}.
To see the format of another pattern, export it. Of two lines for one key, the last one counts, even if
it has expired. A member may appear only once in a ranking, unless the file is an export.

A CSV file is separated by commas, semicolons or tabs, and columns other than the two are ignored.
Scores can use the digits of any script, but no thousands separators. They are never rounded, so
decimals need --scale. A last row that equals the sum of two or more rows above it is imported with
a warning, or rejected if it is labelled Total or Sum.

Files must be UTF-8, or UTF-16 with a byte-order mark. A line can have up to 4,000,000 characters.

All lines are validated first, also against existing boards, policies and groups. If a store fills
up or is changed during the import, the error says how much was written. Topics keep their
partitions, and groups from "latest" are rewound to the creation of the original.

With --merge, a group keeps its "from", and is rewound to the oldest message if the original had
another one. A topic that retained all messages still does, with the highest maxLength if it has a
limit or the default by now. A policy with different fixed settings is left alone.

A repeated import of one file resumes if the service still has the earlier lines, and otherwise
starts over.

--all restores a store only if the target has never had it, or if it is empty and --store names it.
It restores each other pattern of a tenant only if that is empty. It names what it skips, and exits
with 1. An interrupted store can be continued at any time, and sends no timers until then. The other
patterns can be continued for a day, from the progress in FILE.restoring. --merge names the records
whose live value differs from the backup, and a store's keys that were written since, in FILE.kept
if there are many.

--all verifies every file's checksum before it writes. It leaves unchanged records alone, and if a
write gets to a key first, it keeps that value, names the key, and exits with 1. If one pattern,
tenant or store fails, the others are still restored. The largest record must upload within ten
seconds, which takes 0.3 Mbit/s for a value of 256 KiB.

${RETRY_HELP}

--all skips an item that exceeds the API's limits, names it, and exits with 1.

Pause the stores' writers before --replace. It touches only the stores that the backup lists, or
the one that --store names, and skips those that are unchanged. It first saves their contents
beside the backup, in FILE.replaced-1 or a higher number. Customers who were erased after the
backup come back. A replaced store's keys all get new versions.`,
});

async function confirm({ target, store, signal }: BackupOptions): Promise<boolean> {
  if (options.yes) return true;
  const prompt = `Replace ${store ? "this store" : "these stores"} at ${target}? [y/N] `;
  const terminal = createInterface({
    input: process.stdin,
    output: process.stderr,
    prompt,
    signal,
  });
  terminal.prompt();
  const { value: answer = "" } = await terminal[Symbol.asyncIterator]().next();
  terminal.close();
  return /^y(es)?$/i.test(answer.trim());
}

await runCopy(
  { command: "import", options, operands },
  {
    all: (backup) =>
      options.replace
        ? replaceStores(backup, () => confirm(backup))
        : importAll({ ...backup, isMerging: options.merge }),
    async one(adapter, copy, { tenants, keyTenant }) {
      const { records, expired, isComplete } = await adapter.importFrom(copy);
      const expiredNotice =
        expired === 0
          ? ""
          : ` ${expired} ${wasOrWere(expired)} skipped because ${expired === 1 ? "it has" : "they have"} expired.`;
      const written = `${formatCount(records, "record")} ${wasOrWere(records)} written.${expiredNotice}`;
      const notices = otherTenantsNotice(tenants ?? [], keyTenant);
      return { isComplete, text: [written, ...notices].join("\n") };
    },
  },
);
