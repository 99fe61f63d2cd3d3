/** @module Reads from the command line where the stores are to go: to a time, to a mark, or to before a rewind. */
import { resolve } from "node:path";
import * as z from "zod";
import { UsageError } from "../../command-support/command-error.ts";
import { type Bookmark, isMark, readMark, readRuns } from "./rewind-folder.ts";

interface Options {
  readonly to: string | null;
  readonly undo: string | null;
  readonly mark: string | null;
  readonly store: string | null;
  readonly all: boolean;
}

export type Goal = {
  /** Equal for two runs of the same rewind. */
  readonly id: string;
  readonly defaultFolder: string;
} & (
  | { readonly kind: "time"; readonly atMs: number }
  | {
      readonly kind: "mark" | "undo";
      readonly folder: string;
      readonly bookmarks: ReadonlyMap<string, Bookmark>;
    }
);

/** Without a zone, the same command would mean another moment on another machine. */
const Time = z.union([
  z.iso.datetime({ offset: true }),
  z.iso.datetime({ offset: true, precision: -1 }),
]);

/** Returns what is wrong with the arguments, as far as that shows without a request. */
export function findMistake(
  { to, undo, mark, store, all }: Options,
  operands: readonly string[],
): string | null {
  if ([to, undo, mark].filter((one) => one !== null).length !== 1)
    return "Pass one of --to, --undo and --mark.";
  if ([to, undo, mark, ...operands].includes("")) return "An argument is empty.";
  if (all && store !== null) return "--store and --all cannot be used together.";
  if (!all && store === null && undo === null) return "Pass --store NAME, or --all.";
  if (mark !== null && operands.length > 0) return "--mark takes only one folder.";
  if (to === null || isMark(to)) return null;
  if (!Time.safeParse(to).success)
    return "--to must be a time with its zone, such as 2027-01-31T12:00:00Z or 2027-01-31T13:00+01:00, or the folder of a --mark.";
  return Date.parse(to) > Date.now() ? "--to is in the future. Check its time zone." : null;
}

/** Call it with `--to` or `--undo`, after `findMistake`. */
export function readGoal({ to, undo }: Options): Goal {
  if (to !== null && !isMark(to)) {
    const id = new Date(to).toISOString();
    const defaultFolder = resolve(`rewind-${id.replace(".000", "").replace(/[:.]/g, "-")}`);
    return { kind: "time", atMs: Date.parse(to), id, defaultFolder };
  }
  const folder = resolve(to ?? undo ?? "");
  if (to !== null) {
    const { createdAt, bookmarks } = readMark(folder);
    const defaultFolder = `${folder}.rewind`;
    return { kind: "mark", folder, bookmarks, id: `mark ${createdAt}`, defaultFolder };
  }
  const { first, bookmarks } = readRuns(folder);
  if (first === undefined)
    throw new UsageError(`${folder} records no rewind, so there is nothing to undo.`);
  const defaultFolder = `${folder}.undo`;
  return { kind: "undo", folder, bookmarks, id: `undo ${first.createdAt}`, defaultFolder };
}
