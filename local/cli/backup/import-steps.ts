/**
 * @module
 * Divides an import into steps, and writes them. An interrupted import resumes after the last of its leading steps that
 * are complete.
 *
 * Steps are written one after another, unless the file has independent sections, such as boards. Then a round of several
 * steps is held in memory, and its sections are written concurrently, each in the order of the file.
 */
import { forEachConcurrently } from "../../../shared/kernel/for-each-concurrently.ts";
import { groupAdjacent } from "./group-adjacent.ts";
import type { Line, PatternAdapter } from "./pattern-adapter.ts";

/** The idempotency keys of restored scores depend on where steps end, so all versions must agree on it. */
const RECORDS_PER_STEP = 256;
const STEPS_PER_ROUND = 64;
/** Large records end a step or a round early, which bounds the memory of stores that are restored together. */
const CHARACTERS_MAX = 8_000_000;

export interface HashedLine<Entry> extends Line<Entry> {
  /** Hash of all lines up to and including this one. */
  readonly hash: number;
  readonly characters: number;
}

type Step<Entry> = readonly HashedLine<Entry>[];

/** Yields the steps that follow the first `doneLines` lines, a round at a time. */
export async function* splitIntoRounds<Entry>(
  lines: AsyncIterable<HashedLine<Entry>>,
  adapter: Pick<PatternAdapter<Entry>, "canSplit" | "recordsPerStep" | "sections">,
  doneLines = 0,
): AsyncGenerator<Step<Entry>[]> {
  let round: Step<Entry>[] = [];
  let characters = 0;
  for await (const step of splitIntoSteps(lines, adapter, doneLines)) {
    round.push(step);
    for (const line of step) characters += line.characters;
    if (adapter.sections && round.length < STEPS_PER_ROUND && characters < CHARACTERS_MAX) continue;
    yield round;
    [round, characters] = [[], 0];
  }
  if (round.length > 0) yield round;
}

async function* splitIntoSteps<Entry>(
  lines: AsyncIterable<HashedLine<Entry>>,
  {
    canSplit = () => true,
    recordsPerStep = RECORDS_PER_STEP,
  }: Pick<PatternAdapter<Entry>, "canSplit" | "recordsPerStep">,
  doneLines: number,
): AsyncGenerator<HashedLine<Entry>[]> {
  let step: HashedLine<Entry>[] = [];
  let characters = 0;
  for await (const line of lines) {
    if (line.number <= doneLines) continue;
    const last = step.at(-1);
    const isFull = step.length >= recordsPerStep || characters >= CHARACTERS_MAX;
    if (last !== undefined && isFull && canSplit(last.entry, line.entry)) {
      yield step;
      [step, characters] = [[], 0];
    }
    step.push(line);
    characters += line.characters;
  }
  if (step.length > 0) yield step;
}

interface StepProgress<Entry> {
  readonly lines: Step<Entry>;
  /** How many of its lines have yet to be written. */
  left: number;
  skipped: number;
}

interface RoundOptions<Entry> {
  readonly signal: AbortSignal;
  /** Called for each step, in order, once it and all earlier steps are complete. */
  readonly onStep: (step: Step<Entry>, skipped: number) => void;
}

/** @throws EntryRejectedError, ServiceFailed */
export async function writeRound<Entry>(
  round: readonly Step<Entry>[],
  adapter: PatternAdapter<Entry>,
  { signal, onStep }: RoundOptions<Entry>,
): Promise<void> {
  const { nameOf = () => "", concurrency = 1 } = adapter.sections ?? {};
  const unfinished = round.map((lines) => ({ lines, left: lines.length, skipped: 0 }));
  const sections = new Map<string, { step: StepProgress<Entry>; lines: Step<Entry> }[]>();
  for (const step of unfinished) {
    const runs = groupAdjacent(step.lines, (one, next) => nameOf(one.entry) === nameOf(next.entry));
    for (const lines of runs)
      sections.getOrInsert(nameOf(lines[0].entry), []).push({ step, lines });
  }
  let hasFailed = false;
  await forEachConcurrently(sections.values(), concurrency, async (section) => {
    for (const { step, lines } of section) {
      if (signal.aborted || hasFailed) return;
      const skipped = await adapter.write(lines).catch((error: unknown) => {
        hasFailed = true;
        throw error;
      });
      step.skipped += skipped;
      step.left -= lines.length;
      while (unfinished[0]?.left === 0) {
        onStep(unfinished[0].lines, unfinished[0].skipped);
        unfinished.shift();
      }
    }
  });
}
