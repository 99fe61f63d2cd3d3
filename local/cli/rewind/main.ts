/** @module `npm run rewind`: returns stores to an earlier moment, or marks the present one. */
import { EXIT_USAGE } from "../../command-support/command-error.ts";
import { readCommandLine } from "../../command-support/command-line.ts";
import { commandText } from "../../command-support/install-location.ts";
import { COPY_OPTIONS, runCopy } from "../backup/shared-options.ts";
import { TARGET_OPTIONS } from "../target/find-service.ts";
import { findMistake, readGoal } from "./goal.ts";
import { markStores } from "./mark-stores.ts";
import { rewindStores } from "./rewind-stores.ts";

const { options, operands } = readCommandLine({
  usage: commandText("rewind"),
  summary:
    "Returns stores of kv.store to an earlier moment of the last 30 days, after saving their contents. Pause their writers first.",
  options: {
    to: {
      kind: "text",
      value: "TIME|MARK",
      help: "a time with its zone, such as 2027-01-31T12:00:00Z, or the folder of a --mark",
    },
    undo: { kind: "text", value: "FOLDER", help: "undo the rewind that has saved this folder" },
    mark: {
      kind: "text",
      value: "FOLDER",
      help: "change nothing, and save exact bookmarks of the present, as before a risky deploy",
    },
    store: { kind: "text", value: "NAME", help: "the name that you pass to kv.store" },
    all: { kind: "flag", help: "all stores of all tenants. Unchanged ones are not rewound" },
    tenant: {
      kind: "text",
      value: "A,B",
      isList: true,
      help: "only these tenants (default with --store: the API key's own)",
    },
    yes: { kind: "flag", help: "do not ask for confirmation" },
    ...TARGET_OPTIONS,
    data: COPY_OPTIONS.data,
  },
  operands: {
    name: "FOLDER",
    help: "where the current contents and the undo are saved (default: named after --to or --undo)",
  },
  more: `It needs Cloudflare's runtime, a Worker without SSTABLES, and a key with the scopes operator and read.

A time is approximate: a store can land a minute or more earlier, so its last write is printed.
A mark and an undo are exact, and a mark also works in a store's first minutes.

Each store is exported before it moves, and is left alone if it has had a write since the preview.
After an interruption, run the same command in the same directory: it skips the stores that it has
rewound. To go to the same time or mark a second time, name a new FOLDER.

These stores are left alone too:
  - one that is younger than the time, or not in the mark. Check its data, or erase it.
    With --all, this is no failure
  - one that is only minutes old, and has no history yet. Try again in a few minutes
  - one that has been erased since, even if it has had new writes. With --all or --undo, this is no
    failure. --store rewinds it if Cloudflare has kept its history, but do not count on that
  - one that is damaged, and so cannot be exported. Repair it first

A store that is rewound restarts, and logs the error "is being rewound". An undo saves what it
replaces, and works for as long as Cloudflare keeps the history.`,
});

const mistake = findMistake(options, operands);
if (mistake === null) {
  const { mark, yes: isConfirmed } = options;
  const copy = { all: true, yes: false, pattern: "bloom-sstable", anew: false, unchecked: false };
  await runCopy(
    { command: "rewind", options: { ...options, ...copy }, operands },
    {
      all: (backup) =>
        mark === null
          ? rewindStores(backup, readGoal(options), { folder: operands[0], isConfirmed })
          : markStores(backup, mark),
      one: () => Promise.reject(new Error("rewind transfers no single file.")),
    },
  );
} else {
  process.stderr.write(`${mistake}\n`);
  process.exitCode = EXIT_USAGE;
}
