/**
 * @module
 * The folders of `rewind`. A mark has only `mark.json`. A rewind has a numbered backup for each run of the command, with a
 * `rewind.json` that lists the plans of that run. It is on disk before any of them is applied, and the stores themselves
 * tell which ones were. So a killed run can be continued or undone.
 */
import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import * as z from "zod";
import { parseJson } from "../../../shared/kernel/json/parse-json.ts";
import { UsageError } from "../../command-support/command-error.ts";

const MARK_FILE = "mark.json";
const RUN_FILE = "rewind.json";
const UNDONE_FILE = "undone";

const Bookmark = z.object({
  tenant: z.string(),
  store: z.string(),
  bookmark: z.string(),
  /** The store's last write at the bookmark. */
  version: z.string(),
  /** When the store had last been erased, at the bookmark: 0 if never, null if unknown. */
  erasedAt: z.number().nullable(),
  /** The plan that the bookmark undoes. Null in a mark. */
  plan: z.string().nullable(),
  /** The store's last write after the rewind. Only a run that has finished the whole rewind records it. */
  landed: z.string().optional(),
});
export type Bookmark = z.infer<typeof Bookmark>;

const Mark = z.object({ createdAt: z.string(), stores: z.array(Bookmark).readonly() });
const Run = Mark.extend({ goal: z.string() });
type Run = z.infer<typeof Run>;

export type StoreName = Pick<Bookmark, "tenant" | "store">;

export const keyOf = ({ tenant, store }: StoreName): string => `${tenant}/${store}`;

const byStore = (stores: readonly Bookmark[]) => new Map(stores.map((one) => [keyOf(one), one]));

export const isMark = (folder: string): boolean => existsSync(join(folder, MARK_FILE));

export function writeMark(folder: string, stores: readonly Bookmark[]): void {
  writeJson(join(folder, MARK_FILE), { createdAt: new Date().toISOString(), stores });
}

export function readMark(folder: string) {
  const { createdAt, stores } = readJson(join(folder, MARK_FILE), Mark);
  return { createdAt, bookmarks: byStore(stores) };
}

/** Returns the first run, and the latest plan for each store. No earlier plan for that store was applied. */
export function readRuns(folder: string) {
  const runs = listRunNumbers(folder)
    .map((number) => join(folder, String(number), RUN_FILE))
    .filter((file) => existsSync(file))
    .map((file) => readJson(file, Run));
  return { first: runs[0], bookmarks: byStore(runs.flatMap(({ stores }) => stores)) };
}

export function nextRunFolder(folder: string): string {
  return join(folder, String((listRunNumbers(folder).at(-1) ?? 0) + 1));
}

export function writeRun(runFolder: string, run: Run): void {
  writeJson(join(runFolder, RUN_FILE), run);
}

/** Forces a run's export to disk, because it is about to become the only copy that does not depend on Cloudflare. */
export function flushRun(runFolder: string): void {
  for (const entry of readdirSync(runFolder, { recursive: true, withFileTypes: true }))
    flush(join(entry.parentPath, entry.name));
  for (const folder of [runFolder, dirname(runFolder)]) flush(folder);
}

/** Ends a rewind, so that the same command starts a new one. */
export function markUndone(folder: string): void {
  writeFileSync(join(folder, UNDONE_FILE), "");
}

/** Returns the folder in which a rewind starts or continues. */
export function chooseFolder(
  goal: string,
  { named, byDefault }: { readonly named: string | undefined; readonly byDefault: string },
): string {
  if (named !== undefined) {
    if (canHold(named, goal)) return named;
    throw new UsageError(
      `${named} has other files, another rewind, or one that was undone. Choose another folder.`,
    );
  }
  for (let number = 1; ; number += 1) {
    const folder = number === 1 ? byDefault : `${byDefault}-${number}`;
    if (canHold(folder, goal)) return folder;
  }
}

function canHold(folder: string, goal: string): boolean {
  if (!existsSync(folder)) return true;
  const isOwn = (name: string) => /^(?:\.gitignore|\.DS_Store|\d+(?:\.partial.*)?)$/.test(name);
  return readdirSync(folder).every(isOwn) && (readRuns(folder).first?.goal ?? goal) === goal;
}

function listRunNumbers(folder: string): number[] {
  const names = existsSync(folder) ? readdirSync(folder) : [];
  return names
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .sort((one, other) => one - other);
}

function readJson<Content>(file: string, schema: z.ZodType<Content>): Content {
  const json = parseJson(readFileSync(file, "utf8"));
  const { data } = schema.safeParse(json.kind === "json" && json.value);
  if (data === undefined) throw new Error(`${file} is damaged. Nothing was rewound.`);
  return data;
}

/** Replaces the file atomically, because a lost bookmark cannot be fetched again. */
function writeJson(file: string, content: object): void {
  const text = `${JSON.stringify(content, null, 2)}\n`;
  writeFileSync(`${file}.partial`, text, { mode: 0o600, flush: true });
  renameSync(`${file}.partial`, file);
  flush(dirname(file));
}

function flush(path: string): void {
  // Windows cannot flush what is open only for reading, or a folder.
  if (process.platform === "win32") return;
  const descriptor = openSync(path, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
