/** @module Decides which stores a rewind has to move, and shows what it would undo in each. Changes nothing. */
import { formatCount } from "../../../shared/kernel/format-count.ts";
import { sequenceAt, timeOfSequence } from "../../../shared/protocols/records/store-sequence.ts";
import type { BackupOptions } from "../backup/backup-folder.ts";
import type { Goal } from "./goal.ts";
import { type Bookmark, keyOf, type StoreName } from "./rewind-folder.ts";
import {
  findLaterKeys,
  forEachStore,
  getPlanState,
  label,
  planRewind,
  selectStores,
} from "./store-requests.ts";

const EXAMPLES_MAX = 3;
const NAMES_MAX = 20;
/** Versions that the earliest releases stored are plain counters. */
const CLOCKED_SINCE_MS = Date.UTC(2020, 0);

export interface Move extends StoreName {
  readonly to: number | string;
  /** The last write that the preview has shown. */
  readonly version: string;
  /** The last erasure that the preview has taken into account. */
  readonly erasedAt: number | null;
}

const SKIP_REASONS = {
  unchanged: "no write since then",
  done: "already rewound by an earlier run. To start a new rewind, name a new folder",
  younger: "no history as old as that, so all its data stays",
  unmarked: "not in the mark, so all its data stays",
  not_rewound: "never rewound",
  erased: "erased since then. To try to bring one back, name it with --store",
};
type SkipReason = keyof typeof SKIP_REASONS;

/** The same command may be an accidental repeat, or the answer to a second fault. */
const MOVED_ON =
  "was rewound by an earlier run, and has changed since. To rewind it again, name a new folder after the options.";

const MAY_BE_ERASED =
  "may have been erased since then: the list of erased stores is damaged. To rewind it, name it with --store.";

export function describeLastWrite(version: string): string {
  if (version === "0") return "It has never been written to.";
  const atMs = timeOfSequence(Number(version));
  if (atMs < CLOCKED_SINCE_MS) return `Its last write has the version ${version}.`;
  return `Its last write is from ${new Date(atMs).toISOString()}.`;
}

/** @param earlier the plans of earlier runs of this rewind */
export async function surveyStores(
  backup: BackupOptions,
  goal: Goal,
  earlier: ReadonlyMap<string, Bookmark>,
): Promise<{ readonly moves: readonly Move[]; readonly failures: number }> {
  const moves: Move[] = [];
  const skipped = new Map<SkipReason, StoreName[]>();
  const skip = (store: StoreName, why: SkipReason) => void skipped.getOrInsert(why, []).push(store);
  let failures = 0;
  const fail = (store: StoreName, sentence: string) => {
    failures += 1;
    backup.log(`${label(store)} ${sentence}`);
  };
  await forEachStore(backup, await findCandidates(backup, goal, skip), {
    name: "checking",
    async run(store) {
      const result = await surveyStore(backup, store, { goal, earlier: earlier.get(keyOf(store)) });
      if (result === "moved_on") fail(store, MOVED_ON);
      else if (result === "may_be_erased") fail(store, MAY_BE_ERASED);
      else if (typeof result === "string") skip(store, result);
      else moves.push(result);
    },
    onFailure(store, { code, message }) {
      if (code === "store_too_young" && backup.store === undefined) return skip(store, "younger");
      fail(store, `cannot be rewound. ${message}`);
    },
  });
  for (const [reason, stores] of skipped) {
    const names = stores.map(label).sort().slice(0, NAMES_MAX);
    if (stores.length > NAMES_MAX) names.push("…");
    const count = formatCount(stores.length, "store");
    backup.log(`Leaving ${count} alone (${names.join(", ")}): ${SKIP_REASONS[reason]}.`);
  }
  return { moves, failures };
}

/** Only a store that is named comes back from a `destroy`. */
async function findCandidates(
  backup: BackupOptions,
  goal: Goal,
  skip: (store: StoreName, why: SkipReason) => void,
): Promise<readonly StoreName[]> {
  const selected = await selectStores(backup);
  if (goal.kind === "time") return selected;
  const isSaved = (store: StoreName) => goal.bookmarks.has(keyOf(store));
  const others = selected.filter((store) => !isSaved(store));
  if (backup.store !== undefined) {
    if (others.length === 0) return selected;
    throw new Error(`${goal.folder} has no bookmark of ${others.map(label).join(", ")}.`);
  }
  if (goal.kind === "mark") for (const store of others) skip(store, "unmarked");
  const existing = new Set(selected.map(keyOf));
  for (const [key, store] of goal.bookmarks) {
    const isSelected = backup.tenants?.includes(store.tenant) ?? true;
    if (isSelected && !existing.has(key)) skip(store, "erased");
  }
  return selected.filter(isSaved);
}

async function surveyStore(
  backup: BackupOptions,
  store: StoreName,
  { goal, earlier }: { readonly goal: Goal; readonly earlier: Bookmark | undefined },
): Promise<Move | SkipReason | "moved_on" | "may_be_erased"> {
  if (earlier?.landed !== undefined) {
    const now = await planRewind(backup, store, { to: null, dryRun: true });
    return now.version === earlier.landed ? "done" : "moved_on";
  }
  if (await wasRewound(backup, earlier)) return "done";
  const saved = goal.kind === "time" ? undefined : goal.bookmarks.get(keyOf(store));
  if (goal.kind === "undo" && !(await wasRewound(backup, saved))) return "not_rewound";
  const { to, version } =
    goal.kind === "time"
      ? { to: goal.atMs, version: sequenceAt(goal.atMs + 1, 0) - 1 }
      : { to: saved?.bookmark ?? "", version: Number(saved?.version) };
  // A named store is never skipped, so that a misspelled name fails.
  if (goal.kind === "time" && backup.store === undefined) {
    const now = await planRewind(backup, store, { to: null, dryRun: true });
    if (Number(now.version) <= version && (now.rewoundAt ?? 0) <= goal.atMs) return "unchanged";
  }
  const current = await planRewind(backup, store, { to, dryRun: true });
  if (current.version === saved?.version) return "unchanged";
  const { erasedAt } = current;
  // Comparing with the bookmark's own record needs no clock.
  const isErased =
    goal.kind === "time" ? (erasedAt ?? 0) > goal.atMs : erasedAt !== saved?.erasedAt;
  if (erasedAt === null || isErased) {
    if (backup.store === undefined) return erasedAt === null ? "may_be_erased" : "erased";
    const verb = erasedAt === null ? "may have been" : "was";
    backup.log(
      `${label(store)} ${verb} erased since then. A rewind can bring the erased data back.`,
    );
  }
  const later = await findLaterKeys(backup, store, { version, examplesMax: EXAMPLES_MAX });
  const examples = later.examples.map((key) => JSON.stringify(key));
  if (later.count > examples.length) examples.push("…");
  const keys = formatCount(later.count, "key") + (later.count ? ` (${examples.join(", ")})` : "");
  const change =
    later.count === 0 && Number(current.version) > version
      ? "has changed since, but has no newer key, so keys were probably deleted"
      : `has ${keys} written since`;
  backup.log(`${label(store)} ${change}. ${describeLastWrite(current.version)}`);
  return { ...store, to, version: current.version, erasedAt };
}

/** A store that cannot tell may have been rewound, so it can be undone, and is not rewound twice. */
export async function wasRewound(backup: BackupOptions, plan: Bookmark | undefined) {
  return plan !== undefined && ["rewound", "unknown"].includes(await getPlanState(backup, plan));
}
