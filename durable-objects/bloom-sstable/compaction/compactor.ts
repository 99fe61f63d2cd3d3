/**
 * @module
 * Compacts in steps. Each step writes one table and a row with the progress, so that a restart continues there. The new
 * tables become visible together, when the manifest lists all of them. Until then the old tables serve reads.
 */
import type { Sleep } from "../../../shared/kernel/time.ts";
import { Corrupt } from "../corruption.ts";
import type { Expiry } from "../expiry.ts";
import { ALL_KEYS, type KeyRange } from "../key-range.ts";
import type { RunningCompaction, StoreRows } from "../rows/store-rows.ts";
import type { Shape } from "../size-settings.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import type { StoreState } from "../store-state.ts";
import { withoutExpired } from "../table/entry.ts";
import { type TableMeta, TableWriter } from "../table/table.ts";
import {
  type Compaction,
  firstEndingFrom,
  type Levels,
  nextCompaction,
  nextExpired,
  nextOfWhole,
  nextWithGone,
  overlapping,
  type PassedOver,
  withCompacted,
} from "./levels.ts";
import { merge, type Run } from "./merge.ts";
import { tableIterator } from "./table-iterator.ts";

/** With how many tables of the next level one table may overlap: its next compaction must rewrite all of them. */
const BELOW_MAX = 10;
/** How many blocks are merged before requests may run. */
const BLOCKS_AT_ONCE = 16;

export interface CompactorParts {
  readonly shape: Shape;
  readonly state: StoreState;
  readonly rows: StoreRows;
  readonly expiry: Expiry;
  readonly storage: TableStorage;
  readonly sleep: Sleep;
  readonly newId: () => string;
}

export class Compactor {
  readonly #parts: CompactorParts;
  #passedOver: PassedOver | null = null;

  constructor(parts: CompactorParts) {
    this.#parts = parts;
  }

  get hasWork(): boolean {
    const { compaction, damage, whole } = this.#parts.rows.facts;
    return damage === null && (compaction !== null || whole !== null || this.#due() !== null);
  }

  /** Plans to merge all tables into one level. Also continues compactions that damage has stopped. */
  planWhole(dropsDamage: boolean): void {
    this.#parts.rows.note({ whole: { level: 0, after: "", dropsDamage }, damage: null });
  }

  /** Plans to remove what is deleted or has expired in a range, and in those that were planned before. */
  planRemoval(range: KeyRange): void {
    const before = this.#passedOver ?? range;
    const [from = ""] = [range.from, before.from].sort();
    const end =
      range.end === null || before.end === null
        ? null
        : ([range.end, before.end].sort()[1] ?? null);
    this.#passedOver = { from, end, atMs: this.#parts.expiry.nowMs() };
  }

  /** Writes one table at most. Does nothing when nothing is due, or when damage has stopped the compactions. */
  async step(): Promise<void> {
    const { rows } = this.#parts;
    if (!this.hasWork) return;
    const running = rows.facts.compaction ?? this.#begin();
    if (running === null) return;
    try {
      await this.#advance(running);
    } catch (error) {
      if (!(error instanceof Corrupt)) throw error;
      rows.note({ damage: error.place });
    }
  }

  async #advance(running: RunningCompaction): Promise<void> {
    const { rows, state, expiry, storage, newId, shape } = this.#parts;
    const inputs = inputsOf(state.levels, running);
    const below = state.levels[running.level + 1] ?? [];
    if (this.#isMove(running, inputs, below)) return this.#finish(running, inputs, inputs);
    const writer = new TableWriter(shape);
    let { after } = running;
    let firstBelow: number | null = null;
    const nowMs = expiry.nowMs();
    const isOver = await merge(this.#runs(running, inputs), (newest) => {
      const entry = withoutExpired(newest, nowMs);
      if (!(running.isBottom && entry.content === null)) writer.add(entry.key, entry);
      after = entry.key;
      const placeBelow = firstEndingFrom(below, entry.key);
      firstBelow ??= placeBelow;
      return writer.sizeBytes < shape.tableBytes && placeBelow - firstBelow < BELOW_MAX;
    });
    const outputs = [...running.outputs];
    if (!writer.isEmpty) {
      const { meta, bytes } = writer.finish(newId());
      await storage.write(meta.id, bytes);
      outputs.push(meta);
    }
    if (isOver) this.#finish(running, inputs, outputs);
    else rows.note({ compaction: { ...running, outputs, after } });
  }

  /**
   * Whether the only input can move to the next level unchanged: it overlaps with no other, and nothing must be left
   * out.
   */
  #isMove(
    { after, from, level, isBottom }: RunningCompaction,
    inputs: readonly TableMeta[],
    below: readonly TableMeta[],
  ): boolean {
    const [only] = inputs;
    if (only === undefined || inputs.length > 1 || after !== null) return false;
    if (from === level || this.#dropsDamage) return false;
    return !(isBottom && only.deletions > 0) && overlapping(below, inputs).length <= BELOW_MAX;
  }

  get #dropsDamage(): boolean {
    return this.#parts.rows.facts.whole?.dropsDamage ?? false;
  }

  #due(): Compaction | null {
    const { state, rows, expiry, shape } = this.#parts;
    const { compactedTo } = rows.facts;
    const nowMs = expiry.nowMs();
    const due =
      nextCompaction(state.levels, shape, (level) => compactedTo[level] ?? "") ??
      nextExpired(state.levels, nowMs);
    if (due !== null || this.#passedOver === null) return due;
    const next = nextWithGone(state.levels, this.#passedOver);
    if (next === null) this.#passedOver = null;
    return next;
  }

  #begin(): RunningCompaction | null {
    const { rows, state, expiry } = this.#parts;
    const due = this.#due();
    const { whole } = rows.facts;
    const planned =
      due === null && whole !== null ? nextOfWhole(state.levels, whole, expiry.nowMs()) : null;
    const next = due ?? planned?.compaction;
    if (next === undefined) {
      rows.note({ whole: null });
      return null;
    }
    const inputs = next.inputs.map(({ id }) => id);
    const compaction = { ...next, inputs, outputs: [], after: null };
    rows.note({ compaction, whole: planned?.whole ?? whole });
    return compaction;
  }

  #runs({ after }: RunningCompaction, inputs: readonly TableMeta[]): readonly Run[] {
    const { state, sleep } = this.#parts;
    const range = after === null ? ALL_KEYS : { ...ALL_KEYS, from: `${after}\0` };
    const options = { skipsDamage: this.#dropsDamage };
    let blocks = 0;
    return runsOf(state.levels, inputs).map((tables) => {
      const run = tableIterator(state.reader, tables, range, options);
      return {
        async next() {
          blocks += 1;
          if (blocks % BLOCKS_AT_ONCE === 0) await sleep(0);
          return await run.next();
        },
      };
    });
  }

  #finish(
    { from, level, inputs: ids }: RunningCompaction,
    inputs: readonly TableMeta[],
    outputs: readonly TableMeta[],
  ): void {
    const { rows, state } = this.#parts;
    const { compactedTo, compactions, storedBytes } = rows.facts;
    const kept = new Set(outputs.map(({ id }) => id));
    const gone = inputs.filter(({ id }) => !kept.has(id));
    const lastKey = inputs[0]?.lastKey ?? "";
    const written = outputs.filter((table) => !inputs.includes(table));
    rows.compacted(level, ids, outputs, {
      compactedTo: { ...compactedTo, [from]: lastKey },
      compactions: compactions + 1,
      storedBytes: storedBytes + written.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    });
    state.compacted(withCompacted(state.levels, { level, inputs }, outputs), gone);
  }
}

function inputsOf(levels: Levels, { inputs }: RunningCompaction): readonly TableMeta[] {
  const tables = new Map(levels.flat().map((table) => [table.id, table]));
  return inputs.flatMap((id) => tables.get(id) ?? []);
}

/**
 * The inputs as sorted runs, the newest first: each table of level 0 is a run, and so are all inputs of a deeper level.
 */
function runsOf(levels: Levels, inputs: readonly TableMeta[]): readonly (readonly TableMeta[])[] {
  const chosen = new Set(inputs);
  const [flushed = [], ...deeper] = levels.map((level) =>
    level.filter((table) => chosen.has(table)),
  );
  return [...flushed.map((table) => [table]), ...deeper].filter((run) => run.length > 0);
}
