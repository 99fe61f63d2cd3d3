/** @module Imports a file into a pattern. The whole file is validated first, so an invalid line changes nothing. */
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { hash32 } from "../../../shared/kernel/encoding/hash32.ts";
import { exceedsDepth } from "../../../shared/kernel/json/exceeds-depth.ts";
import { parseJson } from "../../../shared/kernel/json/parse-json.ts";
import { LIMITS } from "../../../shared/limits.ts";
import { escapeControls } from "./escape-controls.ts";
import type { TransferOptions } from "./export-file.ts";
import { EntryRejectedError, type Line, type PatternAdapter } from "./pattern-adapter.ts";
import { deleteProgress, type Progress, readProgress, writeProgress } from "./progress-file.ts";
import { detectOtherFormat, readLines } from "./read-lines.ts";
import { reportRepeats } from "./repeated-records.ts";
import { canResume, hasImportedLines } from "./resume-check.ts";

/** Records per step. Steps are written sequentially, and an interrupted import resumes at a step boundary. */
const RECORDS_PER_STEP = 256;
/** Large records end a step early, which bounds the memory of stores that are restored together. */
const STEP_CHARACTERS_MAX = 8_000_000;

export interface ImportResult {
  /** The number of records written, including those written before an interruption. */
  readonly records: number;
  /** The number of records skipped because they had expired. */
  readonly expired: number;
  readonly isComplete: boolean;
  /** One sentence for each record that a restore has skipped because it is invalid. */
  readonly invalid?: readonly string[];
}

type LineReader<Entry> = Pick<
  PatternAdapter<Entry>,
  "convertLines" | "parse" | "nameIfSkippable" | "check"
>;

interface HashedLine<Entry> extends Line<Entry> {
  /** Hash of all lines up to and including this one. */
  readonly hash: number;
  readonly characters: number;
}

/** @throws ServiceFailed, or an Error with a user-facing message */
export async function importFile<Entry>(
  options: TransferOptions,
  adapter: PatternAdapter<Entry>,
): Promise<ImportResult> {
  const { file, copy, onProgress, signal } = options;
  const savedProgress = await checkFile(
    file,
    adapter,
    copy === null ? null : readProgress(file, copy),
  );
  const lastLine = Number(savedProgress?.next);
  const matchesService = () =>
    hasImportedLines(readEntries(file, adapter), { copied: adapter, lastLine, signal });
  const progress =
    savedProgress !== null && (await canResume(options, lastLine + 1, matchesService))
      ? savedProgress
      : null;
  const doneLines = Number(progress?.next ?? 0);
  let records = progress?.records ?? 0;
  let expired = 0;
  const invalid: string[] = [];
  const entries = readEntries(file, adapter, (sentence) => invalid.push(sentence));
  // A full backup repeats only the records that changed while it was taken.
  const lines = copy === null ? entries : reportRepeats(entries, adapter, options.log);
  for await (const step of splitIntoSteps(lines, adapter, doneLines)) {
    if (signal.aborted) return { records, expired, isComplete: false };
    const skipped = await writeStep(file, step, adapter);
    expired += skipped;
    records += step.length - skipped;
    const { number, hash } = step.at(-1) ?? { number: 0, hash: 0 };
    recordProgress(options, { records, bytes: 0, next: String(number), hash });
    onProgress(records);
  }
  recordProgress(options, null);
  return { records, expired, isComplete: true, ...(invalid.length > 0 && { invalid }) };
}

/** Saves the progress, or deletes it for null. An import works without it, as it must in a read-only folder. */
function recordProgress(
  { file, copy, log }: TransferOptions,
  progress: Omit<Progress, "copy"> | null,
): void {
  if (copy === null) return;
  try {
    if (progress === null) deleteProgress(file);
    else writeProgress(file, { copy, ...progress });
  } catch (error) {
    log?.(
      `Progress cannot be saved beside ${file} (${asRecord(error)["code"]}), so an interrupted import starts over.`,
    );
  }
}

/**
 * Validates every line. Returns `progress` if it belongs to this file, and null otherwise.
 *
 * @throws ServiceFailed, or an Error with a user-facing message
 */
export async function checkFile<Entry>(
  file: string,
  adapter: LineReader<Entry>,
  progress: Progress | null,
): Promise<Progress | null> {
  let matchesProgress = false;
  try {
    for await (const line of readEntries(file, adapter)) {
      await adapter.check?.(line);
      matchesProgress ||= String(line.number) === progress?.next && line.hash === progress.hash;
    }
  } catch (error) {
    throw explainRejection(file, error, "Nothing was imported.");
  }
  return matchesProgress ? progress : null;
}

const explainRejection = (file: string, error: unknown, state: string): unknown =>
  error instanceof EntryRejectedError
    ? new Error(
        `${file}, line ${error.line}: the service rejected this record. ${error.message} ${state}`,
      )
    : error;

async function* readEntries<Entry>(
  file: string,
  adapter: LineReader<Entry>,
  onSkipped?: (sentence: string) => void,
): AsyncGenerator<HashedLine<Entry>> {
  let number = 0;
  let hash = 0;
  for await (const line of (adapter.convertLines ?? readLines)(file)) {
    number += 1;
    if (line.trim() === "") continue;
    const parsed = parseJson(line, { isSingleLine: true });
    const format = hash === 0 ? detectOtherFormat(line, parsed.kind === "json") : null;
    if (format !== null) throw new Error(`${file} ${format} Nothing was imported.`);
    const entry =
      parsed.kind === "json"
        ? (findDeepField(parsed.value) ?? adapter.parse(parsed.value, line))
        : parsed.fault;
    if (typeof entry === "string") {
      const name = parsed.kind === "json" && adapter.nameIfSkippable?.(parsed.value);
      if (!name) throw new Error(`${file}, line ${number}: ${entry}. Nothing was imported.`);
      onSkipped?.(`Skipped ${name}: ${entry}. Restore it with SQL from ${file}, line ${number}.`);
      continue;
    }
    hash = hash32(`${hash} ${line}`);
    yield { number, entry, hash, characters: line.length };
  }
}

/** Returns an error message for a field that no pattern accepts, and whose validation could overflow the stack. */
function findDeepField(json: unknown): string | undefined {
  const field = Object.entries(asRecord(json)).find(([, value]) =>
    exceedsDepth(value, LIMITS.jsonDepth),
  );
  return field && `${escapeControls(field[0])} is nested too deeply`;
}

async function* splitIntoSteps<Entry>(
  lines: AsyncIterable<HashedLine<Entry>>,
  { canSplit = () => true }: Pick<PatternAdapter<Entry>, "canSplit">,
  doneLines: number,
): AsyncGenerator<HashedLine<Entry>[]> {
  let step: HashedLine<Entry>[] = [];
  let characters = 0;
  for await (const line of lines) {
    if (line.number <= doneLines) continue;
    const last = step.at(-1);
    const isFull = step.length >= RECORDS_PER_STEP || characters >= STEP_CHARACTERS_MAX;
    if (last !== undefined && isFull && canSplit(last.entry, line.entry)) {
      yield step;
      [step, characters] = [[], 0];
    }
    step.push(line);
    characters += line.characters;
  }
  if (step.length > 0) yield step;
}

async function writeStep<Entry>(
  file: string,
  step: readonly Line<Entry>[],
  adapter: PatternAdapter<Entry>,
): Promise<number> {
  try {
    return await adapter.write(step);
  } catch (error) {
    // Validation cannot rule out a full store or concurrent changes.
    const state = `Everything before line ${step[0]?.number} was imported, and possibly some of the next ${step.length} records. Fix the cause, then run the command again.`;
    throw explainRejection(file, error, state);
  }
}
