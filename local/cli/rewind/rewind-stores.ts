/**
 * @module
 * Implements `rewind --to` and `rewind --undo`: survey, confirm, plan, export, save the bookmarks, and apply.
 *
 * Invariant: a rewind can be undone for as long as Cloudflare keeps the history, and every acknowledged write is in the
 * store or in the saved export. That holds wherever the command dies, because the export and the undo bookmark are on disk
 * before a plan is applied, and a store rejects a plan if it has had a write since.
 */
import { resolve } from "node:path";
import { createInterface } from "node:readline/promises";
import { formatCount } from "../../../shared/kernel/format-count.ts";
import { timeOfSequence } from "../../../shared/protocols/records/store-sequence.ts";
import { UsageError } from "../../command-support/command-error.ts";
import { createDataFolder } from "../../command-support/data-folder.ts";
import { commandText } from "../../command-support/install-location.ts";
import { shellQuote, withArguments } from "../../command-support/suggest-command.ts";
import type { BackupOptions, TransferResult } from "../backup/backup-folder.ts";
import { exportStores } from "../backup/export-all.ts";
import { withExportLock } from "../backup/export-lock.ts";
import { ServiceFailed } from "../backup/pattern-adapter.ts";
import type { Goal } from "./goal.ts";
import {
  type Bookmark,
  chooseFolder,
  flushRun,
  keyOf,
  markUndone,
  nextRunFolder,
  readRuns,
  writeRun,
} from "./rewind-folder.ts";
import { forEachStore, label, planRewind } from "./store-requests.ts";
import { describeLastWrite, type Move, surveyStores, wasRewound } from "./survey.ts";

const NOTHING_CHANGED = "Nothing was rewound.";
const STOPPED: TransferResult = { isComplete: false, text: NOTHING_CHANGED };
const CONSEQUENCES =
  "These writes will be undone, and keys that were deleted since come back. Timers and messages that have finished since can fire again. Messages that these writes have sent still arrive, and unsent ones are dropped with them.";
const APPROXIMATE = "A time is approximate, so somewhat earlier writes can be undone too.";
const WRITTEN_SINCE_PREVIEW = "It has had a write since the preview. Pause its writers.";

interface Run {
  /** Its `file` is the folder of the whole rewind. */
  readonly backup: BackupOptions;
  readonly goal: Goal;
  readonly goalId: string;
  /** How many stores the rewind still has to move, including those that cannot be. */
  readonly total: number;
}

/** @throws Error with a user-facing message, also if only some stores could not be rewound */
export async function rewindStores(
  options: BackupOptions,
  goal: Goal,
  choices: { readonly folder: string | undefined; readonly isConfirmed: boolean },
): Promise<TransferResult> {
  const goalId = `${goal.id} at ${options.target}`;
  const named = choices.folder && resolve(choices.folder);
  const folder = chooseFolder(goalId, { named, byDefault: goal.defaultFolder });
  const backup = { ...options, file: folder };
  const { moves, failures } = await surveyStores(backup, goal, readRuns(folder).bookmarks);
  if (backup.signal.aborted) return STOPPED;
  if (moves.length === 0 && failures > 0) throw new Error(NOTHING_CHANGED);
  if (moves.length === 0) return { isComplete: true, text: "No store needs to be rewound." };
  backup.log(goal.kind === "time" ? `${CONSEQUENCES} ${APPROXIMATE}` : CONSEQUENCES);
  if (!choices.isConfirmed && !(await confirm(backup, moves.length)))
    throw new Error(`Canceled. ${NOTHING_CHANGED}`);
  const total = moves.length + failures;
  const run = { backup, goal, goalId, total };
  const count = await withExportLock(folder, () => moveStores(run, moves));
  const text = `Rewound ${count.toLocaleString("en-US")} of ${formatCount(total, "store")}.`;
  if (count === total || backup.signal.aborted) return { isComplete: count === total, text };
  throw new Error(`${text} Fix the causes above, and run the command again for the rest.`);
}

async function confirm({ target, signal }: BackupOptions, count: number): Promise<boolean> {
  if (!(process.stdin.isTTY && process.stderr.isTTY))
    throw new UsageError(
      `There is no terminal to ask for confirmation. Add --yes. ${NOTHING_CHANGED}`,
    );
  using terminal = createInterface({ input: process.stdin, output: process.stderr });
  const question = `Rewind ${formatCount(count, "store")} at ${target}? [y/N] `;
  // Ctrl-C and Ctrl-D reject the question.
  const answer = await terminal.question(question, { signal }).catch(() => "");
  return /^y(es)?$/i.test(answer.trim());
}

/** Returns how many stores are now rewound. */
async function moveStores(
  { backup, goal, goalId, total }: Run,
  moves: readonly Move[],
): Promise<number> {
  const { file: folder, log, signal } = backup;
  const { plans, alreadyRewound } = await makePlans(backup, moves);
  if (plans.length === 0 || signal.aborted) return alreadyRewound;
  createDataFolder(folder);
  const file = nextRunFolder(folder);
  const sources = plans.map(
    ({ tenant, store }) => ({ tenant, store, pattern: "bloom-sstable" }) as const,
  );
  const files = await exportStores({ ...backup, file, repeat: "restart" }, sources).catch(
    (error: Error) => {
      throw new Error(
        `The current contents could not be saved. ${error.message} ${NOTHING_CHANGED}`,
      );
    },
  );
  if (files === null) return alreadyRewound;
  flushRun(file);
  const run = { goal: goalId, createdAt: new Date().toISOString() };
  writeRun(file, { ...run, stores: plans });
  if (goal.kind === "undo") markUndone(goal.folder);
  log(`The current contents are saved in ${file}, which is a backup.`);
  const [url] = backup.target?.split(" ") ?? [];
  const undo = `--undo ${shellQuote(folder)} --target ${url}`;
  log(`To undo: ${withArguments(commandText("rewind"), undo)}`);
  const { rewound, rejected } = await applyPlans(backup, plans);
  // Once another rewind has moved such a store, it would report this plan as applied.
  if (rejected.size > 0)
    writeRun(file, { ...run, stores: plans.filter((one) => !rejected.has(one)) });
  const count = alreadyRewound + rewound.length;
  if (count === total) writeRun(file, { ...run, stores: rewound });
  return count;
}

async function makePlans(backup: BackupOptions, moves: readonly Move[]) {
  const earlier = readRuns(backup.file).bookmarks;
  const plans: Bookmark[] = [];
  let alreadyRewound = 0;
  await forEachStore(backup, moves, {
    name: "planning",
    async run(move) {
      const plan = await planRewind(backup, move, { to: move.to, dryRun: false });
      // A killed run's last request may have arrived since the survey. From now on, the store would reject it.
      if (await wasRewound(backup, earlier.get(keyOf(move)))) alreadyRewound += 1;
      else if (plan.erasedAt !== move.erasedAt)
        backup.log(`${label(move)} was not rewound. It has been erased since the preview.`);
      else if (plan.version !== move.version)
        backup.log(`${label(move)} was not rewound. ${WRITTEN_SINCE_PREVIEW}`);
      else plans.push(plan);
    },
    onFailure: (move, { message }) => backup.log(`${label(move)} was not rewound. ${message}`),
  });
  return { plans, alreadyRewound };
}

async function applyPlans(backup: BackupOptions, plans: readonly Bookmark[]) {
  const rejected = new Set<Bookmark>();
  const rewound: Bookmark[] = [];
  const reject = (plan: Bookmark, reason: string) => {
    rejected.add(plan);
    backup.log(`${label(plan)} was not rewound. ${reason}`);
  };
  await forEachStore(backup, plans, {
    name: "rewinding",
    async run(saved) {
      // A store takes a missing plan for an applied one, but so far only somebody else can have removed it.
      if (await wasRewound(backup, saved))
        return reject(saved, "It has been destroyed, or rewound by another command.");
      const { data, error } = await backup
        .clientOf(saved.tenant)
        .request("POST /bloom-sstable/stores/{store}/rewinds/{plan}", {
          path: { store: saved.store, plan: saved.plan ?? "" },
        });
      if (data === undefined) {
        if (error.outcome === "unknown" || error.retryable) throw new ServiceFailed(error);
        return reject(saved, error.detail);
      }
      rewound.push({ ...saved, landed: data.version ?? "0" });
      backup.log(`${label(saved)} was rewound. ${describeLanding(saved, data.version)}`);
    },
    onFailure: (plan, { message }) => backup.log(`${label(plan)} may not be rewound. ${message}`),
  });
  return { rewound, rejected };
}

function describeLanding({ plan }: Bookmark, version: string | null): string {
  if (version === null) return "It is damaged in that state. Repair it, also before an undo.";
  // A plan's name starts with its time.
  const isWrittenSince = timeOfSequence(Number(version)) > Number.parseInt(plan ?? "", 10);
  return isWrittenSince
    ? "It has already had a new write, which hides where it landed."
    : describeLastWrite(version);
}
