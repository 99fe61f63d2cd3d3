/**
 * @module
 * Exports a pattern's data to a file. The file has a temporary name until it is complete, so that a partial export is
 * never mistaken for a full one.
 */

import { appendFileSync, renameSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { assertUnchanged, hashFile } from "./checksum.ts";
import type { PatternAdapter } from "./pattern-adapter.ts";
import { deleteProgress, type Progress, readProgress, writeProgress } from "./progress-file.ts";
import { readLines } from "./read-lines.ts";
import { canResume, matchesExportedLines } from "./resume-check.ts";

export interface TransferOptions {
  readonly file: string;
  /**
   * Identifies this transfer (its data and its service) in the progress file. Null for an import that does not record
   * its progress.
   */
  readonly copy: string | null;
  /**
   * How to continue after an interruption: `restart` starts over, and `unchecked` resumes without verification. By
   * default, the transfer resumes if the finished part still matches the service, and otherwise starts over.
   */
  readonly repeat?: "restart" | "unchecked" | undefined;
  /** Prints a notice for the user, such as where the transfer resumes. */
  readonly log?: (sentence: string) => void;
  /** Called after each step, with the number of records since the beginning. */
  readonly onProgress: (records: number) => void;
  /** How many leading lines to leave out, in an import that does not record its progress. */
  readonly doneLines?: number;
  /** Called after each step of an import, with the number of its last line. */
  readonly onLine?: (line: number) => void;
  /** When this signal aborts, the transfer stops after the current step and can be resumed later. */
  readonly signal: AbortSignal;
}

export type ExportResult =
  | { readonly isComplete: false; readonly records: number }
  | {
      readonly isComplete: true;
      readonly records: number;
      /** The checksum of the lines as they came from the service. */
      readonly sha256: string;
      /** One sentence for each thing that could not be read completely. */
      readonly gaps?: readonly string[];
    };

/** Throws an error with a user-facing message if something already has this name. */
export function assertIsNewFile(file: string): void {
  const existing = statSync(file, { throwIfNoEntry: false });
  if (existing === undefined) return;
  if (existing.isFile())
    throw new Error(`${file} already exists. Delete it, or choose another file name.`);
  throw new Error(
    existing.isDirectory()
      ? `${file} is a folder. Add a file name to the path.`
      : `${file} is a pipe or a device. Export to a regular file.`,
  );
}

/** @throws ServiceFailed, or an Error with a user-facing message */
export async function exportFile<Entry>(
  options: TransferOptions,
  createAdapter: () => PatternAdapter<Entry>,
): Promise<ExportResult> {
  const { file, onProgress, signal } = options;
  const copy = options.copy ?? "";
  const partial = `${file}.partial`;
  assertIsNewFile(file);
  const savedProgress = readProgress(file, copy);
  const progress = (await isResumable(partial, savedProgress)) ? savedProgress : null;
  if (progress !== null) truncateSync(partial, progress.bytes);
  const matchesService = () =>
    matchesExportedLines(readLines(partial, Infinity), createAdapter(), signal);
  const shouldResume =
    progress !== null && (await canResume(options, progress.records + 1, matchesService));
  if (signal.aborted) return { records: progress?.records ?? 0, isComplete: false };
  if (!shouldResume) deleteProgress(file);
  const adapter = createAdapter();
  let { next, start, ...written } = await openPartialFile(
    partial,
    shouldResume ? progress : null,
    adapter,
  );
  let startHash = await hashFile(partial, start.bytes);
  let hash = await hashFile(partial, written.bytes);
  const gaps = new Set(shouldResume ? progress.gaps : []);
  for (;;) {
    if (signal.aborted) return { records: written.records, isComplete: false };
    const page = await adapter.read(next).catch((error: unknown) => {
      // If the first page fails, there is nothing to resume. Remove the empty file, because a full backup may skip this
      // pattern and continue.
      if (next === "") rmSync(partial, { force: true });
      throw error;
    });
    if (page.gap) gaps.add(page.gap);
    if (page.isVoid) {
      // The saved progress describes the old lines, so a run that is killed now must not resume from it.
      deleteProgress(file);
      truncateSync(partial, start.bytes);
      [written, hash] = [start, startHash.copy()];
    }
    if (page.isStart) [start, startHash] = [written, hash.copy()];
    for (const [at, line] of page.lines.entries()) {
      const problem = findImportProblem(line, adapter);
      if (problem !== null)
        options.log?.(`Warning: ${file}, line ${written.records + at + 1}: ${problem}`);
    }
    const text = page.lines.map((line) => `${line}\n`).join("");
    appendFileSync(partial, text);
    hash.update(text);
    written = {
      records: written.records + page.lines.length,
      bytes: written.bytes + Buffer.byteLength(text),
    };
    onProgress(written.records);
    if (page.next === null) break;
    next = page.next;
    const sha256 = hash.copy().digest("hex");
    writeProgress(file, { copy, ...written, start, next, sha256, gaps: [...gaps] });
  }
  const sha256 = hash.digest("hex");
  await assertUnchanged(partial, sha256);
  renameSync(partial, file);
  deleteProgress(file);
  return {
    records: written.records,
    isComplete: true,
    sha256,
    ...(gaps.size > 0 && { gaps: [...gaps] }),
  };
}

/** Other programs can write rows into Postgres that the API would not accept. */
function findImportProblem<Entry>(line: string, adapter: PatternAdapter<Entry>): string | null {
  const json: unknown = JSON.parse(line);
  const problem = adapter.parse(json, line);
  if (typeof problem !== "string") return null;
  const name = adapter.nameIfSkippable?.(json);
  const effect = name
    ? `In a restore, ${name} will be skipped`
    : "The export could not be imported again";
  return `${problem}. ${effect}. Fix that record in the service, then export again.`;
}

/**
 * Whether an export can resume from this progress. After a power failure, the file may be shorter than recorded.
 * Progress with a hash belongs to an import.
 */
async function isResumable(partial: string, progress: Progress | null): Promise<boolean> {
  const sizeBytes = statSync(partial, { throwIfNoEntry: false })?.size ?? -1;
  if (progress === null || progress.hash !== undefined || sizeBytes < progress.bytes) return false;
  const { sha256, bytes } = progress;
  return sha256 === (await hashFile(partial, bytes)).digest("hex");
}

async function openPartialFile<Entry>(
  partial: string,
  progress: Progress | null,
  adapter: PatternAdapter<Entry>,
) {
  if (progress === null) {
    writeFileSync(partial, "", { mode: 0o600 });
    const emptyPosition = { records: 0, bytes: 0 };
    return { ...emptyPosition, start: emptyPosition, next: "" };
  }
  const { records, bytes, next, start = { records, bytes } } = progress;
  if (adapter.resume) for await (const line of readLines(partial, Infinity)) adapter.resume(line);
  return { records, bytes, start, next };
}
