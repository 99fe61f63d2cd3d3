/** @module Imports a file into a pattern. The whole file is validated first, so an invalid line changes nothing. */

import { asRecord } from "../../../shared/kernel/as-record.ts";
import { hash32 } from "../../../shared/kernel/encoding/hash32.ts";
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";
import { exceedsDepth } from "../../../shared/kernel/json/exceeds-depth.ts";
import { parseJson } from "../../../shared/kernel/json/parse-json.ts";
import { LIMITS } from "../../../shared/limits.ts";
import { escapeControls } from "./escape-controls.ts";
import type { TransferOptions } from "./export-file.ts";
import { type HashedLine, splitIntoRounds, writeRound } from "./import-steps.ts";
import { EntryRejectedError, type PatternAdapter } from "./pattern-adapter.ts";
import { deleteProgress, type Progress, readProgress, writeProgress } from "./progress-file.ts";
import { detectOtherFormat, readLines } from "./read-lines.ts";
import { reportRepeats } from "./repeated-records.ts";
import { canResume, hasImportedLines } from "./resume-check.ts";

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
  "readLines" | "parse" | "nameIfSkippable" | "check" | "sections"
>;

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
  const doneLines = Number(progress?.next ?? options.doneLines ?? 0);
  let records = progress?.records ?? 0;
  let expired = 0;
  const invalid: string[] = [];
  const entries = readEntries(file, adapter, (sentence) => invalid.push(sentence));
  // A full backup repeats only the records that changed while it was taken.
  const lines = copy === null ? entries : reportRepeats(entries, adapter, options.log);
  for await (const round of splitIntoRounds(lines, adapter, doneLines)) {
    let doneSteps = 0;
    await writeRound(round, adapter, {
      signal,
      onStep(step, skipped) {
        doneSteps += 1;
        expired += skipped;
        records += step.length - skipped;
        const { number, hash } = step.at(-1) ?? { number: 0, hash: 0 };
        recordProgress(options, { records, bytes: 0, next: String(number), hash });
        options.onLine?.(number);
        onProgress(records);
      },
    }).catch((error: unknown) => {
      // Validation cannot rule out a full store or concurrent changes.
      const rest = round.slice(doneSteps).flat();
      const state = `Everything before line ${rest[0]?.number} was imported, and possibly some of the next ${rest.length} records. Fix the cause, then run the command again.`;
      throw explainRejection(file, error, state);
    });
    if (doneSteps < round.length) return { records, expired, isComplete: false };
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
    for await (const line of readPrefetched(file, adapter)) {
      await adapter.check?.(line);
      matchesProgress ||= String(line.number) === progress?.next && line.hash === progress.hash;
    }
  } catch (error) {
    throw explainRejection(file, error, "Nothing was imported.");
  }
  return matchesProgress ? progress : null;
}

async function* readPrefetched<Entry>(
  file: string,
  adapter: LineReader<Entry>,
): AsyncGenerator<HashedLine<Entry>> {
  const { sections } = adapter;
  if (sections === undefined) return yield* readEntries(file, adapter);
  for await (const round of splitIntoRounds(readEntries(file, adapter), { sections })) {
    const lines = round.flat();
    const names = new Set(lines.map(({ entry }) => sections.nameOf(entry)));
    await forEachConcurrently(names, sections.concurrency, sections.prefetch);
    yield* lines;
  }
}

const explainRejection = (file: string, error: unknown, state: string): unknown =>
  error instanceof EntryRejectedError
    ? new Error(`${file}, line ${error.line}: this record was rejected. ${error.message} ${state}`)
    : error;

async function* readEntries<Entry>(
  file: string,
  adapter: LineReader<Entry>,
  onSkipped?: (sentence: string) => void,
): AsyncGenerator<HashedLine<Entry>> {
  let number = 0;
  let hash = 0;
  for await (const line of (adapter.readLines ?? readLines)(file)) {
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
