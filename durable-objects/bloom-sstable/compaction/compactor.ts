/**
 * @module
 * Runs compactions in steps. Each step writes one table and saves its progress, so that the compaction resumes after a
 * restart. The old tables serve reads until the manifest replaces them with the new tables.
 *
 * A compaction needs little free space, however large it is. Every few steps, its outputs replace the inputs that they
 * cover in the target level. The inputs from the level above remain until the end, and shadow the copies of their
 * entries.
 */
import { Corrupt } from "../corruption.ts";
import type { Expiry } from "../expiry.ts";
import type { Headroom } from "../rows/headroom.ts";
import type { RunningCompaction, StoreMetadata } from "../rows/store-metadata.ts";
import type { StoreRows } from "../rows/store-rows.ts";
import type { SizeSettings } from "../size-settings.ts";
import type { TableStorage } from "../storage/table-storage.ts";
import type { StoreState } from "../store-state.ts";
import { ALL_KEYS, type KeyRange } from "../table/byte-key.ts";
import { withoutExpired } from "../table/entry.ts";
import { type TableMeta, TableWriter } from "../table/table.ts";
import { type EntrySize, entrySize, hasMuchGarbage, withHiddenBytes } from "./garbage.ts";
import {
  type Compaction,
  findTableIndex,
  type GarbageCollectionPass,
  type Levels,
  nextCollectionStep,
  nextCompaction,
  nextExpiryCompaction,
  nextExpiryMs,
  nextFullCompactionStep,
  overlapping,
  sizeOfLevel,
  withCompactionApplied,
} from "./levels.ts";
import { merge, type Run } from "./merge.ts";
import type { Pause } from "./pacing.ts";
import { tableIterator } from "./table-iterator.ts";

/**
 * Maximum number of tables in the next level that one table may overlap, because its next compaction must rewrite all
 * of them.
 */
const OVERLAP_MAX = 10;
/** Number of blocks to merge in one slice (see `pacing.ts`). */
const BLOCKS_PER_SLICE = 16;
/**
 * Once a compaction's pending outputs reach the size of this many tables, they are added to the manifest at the end of
 * the next input table.
 */
const PENDING_TABLES_MAX = 2;

export interface CompactorDeps {
  readonly settings: SizeSettings;
  readonly state: StoreState;
  readonly rows: StoreRows;
  readonly expiry: Expiry;
  readonly headroom: Headroom;
  readonly storage: TableStorage;
  readonly pause: Pause;
  readonly newId: () => string;
}

export class Compactor {
  readonly #deps: CompactorDeps;
  /** The running garbage collection pass. `#queuedGcRange` is the key range of the next pass. */
  #gcPass: GarbageCollectionPass | null = null;
  #queuedGcRange: KeyRange | null = null;

  constructor(deps: CompactorDeps) {
    this.#deps = deps;
  }

  /** Returns whether `step()` has something to do. If no compaction is due, it starts a pending garbage collection pass. */
  prepareWork(): boolean {
    const { compaction, damage, whole } = this.#deps.rows.metadata;
    return (
      damage === null &&
      (compaction ?? whole ?? this.#findDueCompaction() ?? this.#nextCollectionStep()) !== null
    );
  }

  /** Starts a pending garbage collection pass unless one is running, and returns whether one is running now. */
  prepareCollection(): boolean {
    const { damage, compaction } = this.#deps.rows.metadata;
    if (damage !== null) return false;
    // The next step of a pass depends on the outputs of its running compaction.
    return (compaction !== null && this.#gcPass !== null) || this.#nextCollectionStep() !== null;
  }

  /** When expiring values will next trigger a compaction, or null if they never will. */
  get nextExpiryMs(): number | null {
    const { rows, state } = this.#deps;
    return rows.metadata.damage === null ? nextExpiryMs(state.levels) : null;
  }

  /**
   * Schedules a full compaction, which merges all tables into one level. Also resumes compactions that were halted by
   * damage.
   */
  planFullCompaction(dropsDamage: boolean): void {
    this.#deps.rows.updateMetadata({ whole: { level: 0, after: "", dropsDamage }, damage: null });
  }

  /**
   * Resumes compactions that were halted by damage, if the data is readable again. An intact table also looks damaged
   * to a deployment without its R2 binding, or to one that does not know its format.
   */
  async recheckDamage(): Promise<void> {
    const { rows, state } = this.#deps;
    const { damage } = rows.metadata;
    if (damage === null) return;
    const table = state.levels.flat().find(({ id }) => id === damage.table);
    if (table === undefined || (await state.reader.isReadable(table, damage.block)))
      rows.updateMetadata({ damage: null });
  }

  /** Schedules garbage collection for a range. The range is merged with any range that is already queued. */
  planCollection(range: KeyRange): void {
    const before = this.#queuedGcRange ?? range;
    const [from = ""] = [range.from, before.from].sort();
    const end =
      range.end === null || before.end === null
        ? null
        : ([range.end, before.end].sort()[1] ?? null);
    this.#queuedGcRange = { from, end };
  }

  /** Writes at most one table. Does nothing if no compaction is due, or if damage has halted compaction. */
  async step(): Promise<void> {
    const { rows, storage } = this.#deps;
    const unmigrated = rows.metadata.whole === null ? undefined : await storage.unmigrated?.();
    if (!this.prepareWork()) return;
    const running = rows.metadata.compaction ?? this.#startCompaction(unmigrated);
    if (running === null) return;
    try {
      await this.#advance(this.#fitToFreeSpace(running));
    } catch (error) {
      if (!(error instanceof Corrupt)) throw error;
      rows.updateMetadata({ damage: error.place });
    }
  }

  /**
   * Shrinks a compaction to fit the free space. Merging all of level 0 needs as much free space as that level occupies,
   * so when space is short, only its oldest table is merged. The newer tables stay in level 0 and shadow the outputs,
   * so it is harmless if earlier steps have already copied some of their entries.
   */
  #fitToFreeSpace(running: RunningCompaction): RunningCompaction {
    const { rows, state, headroom } = this.#deps;
    if (headroom.measure() >= 1) return running;
    const flushed = (state.levels[0] ?? []).map(({ id }) => id);
    const newer = flushed.filter((id) => running.inputs.includes(id)).slice(0, -1);
    if (newer.length === 0) return running;
    const compaction = { ...running, inputs: running.inputs.filter((id) => !newer.includes(id)) };
    const { whole } = rows.metadata;
    rows.updateMetadata({ compaction, whole: whole && { ...whole, level: 0, after: "" } });
    this.#gcPass &&= { ...this.#gcPass, level: 0, after: "" };
    return compaction;
  }

  async #advance(running: RunningCompaction): Promise<void> {
    const { rows, state, expiry, storage, newId, settings } = this.#deps;
    const inputs = resolveInputs(state.levels, running);
    const nextLevelTables = state.levels[running.level + 1] ?? [];
    if (this.#isTrivialMove(running, inputs, nextLevelTables))
      return this.#finish(running, inputs, inputs);
    // The last input is not replaced until the compaction finishes.
    const replaced = (state.levels[running.level] ?? [])
      .filter((table) => inputs.includes(table))
      .slice(0, -1);
    const installAtBytes = PENDING_TABLES_MAX * settings.tableBytes - sizeOfLevel(running.outputs);
    const writer = new TableWriter(settings);
    const canInstall = (key: string) =>
      writer.sizeBytes >= installAtBytes && replaced.some(({ lastKey }) => lastKey === key);
    const mayHideGarbage = !running.isBottom && inputs.some(hasGarbage);
    const sizes: EntrySize[] = [];
    let after = running.after ?? "";
    let firstOverlapIndex: number | null = null;
    const nowMs = expiry.nowMs();
    const isFinished = await merge(this.#openRuns(running, inputs), (newest) => {
      const entry = withoutExpired(newest, nowMs);
      if (!(running.isBottom && entry.content === null)) writer.add(entry.key, entry);
      if (mayHideGarbage) sizes.push(entrySize(entry));
      after = entry.key;
      const overlapIndex = findTableIndex(nextLevelTables, entry.key);
      firstOverlapIndex ??= overlapIndex;
      const hasRoom =
        writer.sizeBytes < settings.tableBytes && overlapIndex - firstOverlapIndex < OVERLAP_MAX;
      return hasRoom && !canInstall(after);
    });
    const covered = canInstall(after) ? replaced.filter(({ lastKey }) => lastKey <= after) : [];
    const outputs = [...running.outputs];
    if (!writer.isEmpty) {
      const { meta, bytes } = writer.finish(newId());
      await storage.write(meta.id, bytes);
      const older = state.levels.map((tables, level) => (level > running.level ? tables : []));
      outputs.push(await withHiddenBytes(meta, sizes, { older, reader: state.reader }));
    }
    if (isFinished) this.#finish(running, inputs, outputs);
    else if (covered.length === 0)
      rows.updateMetadata({ compaction: { ...running, outputs, after } });
    else {
      const rest = inputs.filter((table) => !covered.includes(table)).map(({ id }) => id);
      const compaction = { ...running, inputs: rest, outputs: [], after };
      this.#install({ level: running.level, inputs: covered }, outputs, { compaction });
    }
  }

  /**
   * Whether the compaction is a trivial move: its only input can move to the next level unchanged, because it overlaps
   * no table there and has no entries to drop.
   */
  #isTrivialMove(
    { after, from, level, isBottom }: RunningCompaction,
    inputs: readonly TableMeta[],
    nextLevelTables: readonly TableMeta[],
  ): boolean {
    const [onlyInput] = inputs;
    if (onlyInput === undefined || inputs.length > 1 || after !== null) return false;
    if (from === level || this.#dropsDamage) return false;
    return (
      !(isBottom && onlyInput.deletions > 0) &&
      overlapping(nextLevelTables, inputs).length <= OVERLAP_MAX
    );
  }

  get #dropsDamage(): boolean {
    return this.#deps.rows.metadata.whole?.dropsDamage ?? false;
  }

  #findDueCompaction(): Compaction | null {
    const { state, rows, expiry, headroom, settings } = this.#deps;
    const { compactedTo } = rows.metadata;
    // Level 0 may hold several copies of a key, which a store that is short of space cannot afford.
    const sizes = headroom.isShort ? { ...settings, flushedMax: 1 } : settings;
    return (
      nextCompaction(state.levels, sizes, (level) => compactedTo[level] ?? "") ??
      nextExpiryCompaction(state.levels, expiry.nowMs())
    );
  }

  /**
   * Returns the next compaction of the current pass. When that pass is over, starts a new one: over all keys if there
   * is enough garbage, and otherwise over the queued range.
   */
  #nextCollectionStep(): ReturnType<typeof nextCollectionStep> {
    const { state, expiry, settings } = this.#deps;
    const next = this.#gcPass && nextCollectionStep(state.levels, this.#gcPass);
    if (next !== null) return next;
    const range = hasMuchGarbage(state.levels, settings) ? ALL_KEYS : this.#queuedGcRange;
    this.#gcPass = range && { ...range, atMs: expiry.nowMs(), level: 0, after: "" };
    this.#queuedGcRange = null;
    const first = this.#gcPass && nextCollectionStep(state.levels, this.#gcPass);
    if (first === null) this.#gcPass = null;
    return first;
  }

  #startCompaction(unmigrated: ReadonlySet<string> | undefined): RunningCompaction | null {
    const { rows, state, expiry } = this.#deps;
    const due = this.#findDueCompaction() ?? this.#advancePass();
    const { whole } = rows.metadata;
    const planned =
      due === null && whole !== null
        ? nextFullCompactionStep(state.levels, whole, expiry.nowMs(), unmigrated)
        : null;
    const next = due ?? planned?.compaction;
    if (next === undefined) {
      rows.updateMetadata({ whole: null });
      return null;
    }
    const inputs = next.inputs.map(({ id }) => id);
    const compaction = { ...next, inputs, outputs: [], after: null };
    rows.updateMetadata({ compaction, whole: planned?.whole ?? whole });
    return compaction;
  }

  #advancePass(): Compaction | null {
    const next = this.#nextCollectionStep();
    this.#gcPass = next?.pass ?? null;
    return next?.compaction ?? null;
  }

  #openRuns({ after }: RunningCompaction, inputs: readonly TableMeta[]): readonly Run[] {
    const { state, settings, pause } = this.#deps;
    const range = after === null ? ALL_KEYS : { ...ALL_KEYS, from: `${after}\0` };
    const options = { skipsDamage: this.#dropsDamage };
    const sliceBytes = BLOCKS_PER_SLICE * settings.blockBytes;
    let [blocks, valueBytes] = [0, 0];
    return groupIntoRuns(state.levels, inputs).map((tables) => {
      const run = tableIterator(state.reader, tables, range, options);
      return {
        async next() {
          blocks += 1;
          if (blocks === BLOCKS_PER_SLICE || valueBytes >= sliceBytes) {
            // A large value makes its block many times the usual size.
            const slices = Math.max(1, valueBytes / sliceBytes);
            [blocks, valueBytes] = [0, 0];
            await pause(slices);
          }
          const entries = await run.next();
          for (const { content } of entries ?? []) valueBytes += content?.value.length ?? 0;
          return entries;
        },
      };
    });
  }

  #finish(
    { from, level }: RunningCompaction,
    inputs: readonly TableMeta[],
    outputs: readonly TableMeta[],
  ): void {
    const { compactedTo, compactions } = this.#deps.rows.metadata;
    this.#install({ level, inputs }, outputs, {
      compaction: null,
      compactedTo: { ...compactedTo, [from]: inputs[0]?.lastKey ?? "" },
      compactions: compactions + 1,
    });
  }

  /** Replaces the inputs with the outputs, both in the manifest and for readers. */
  #install(
    { level, inputs }: Pick<Compaction, "level" | "inputs">,
    outputs: readonly TableMeta[],
    progress: Partial<StoreMetadata>,
  ): void {
    const { rows, state } = this.#deps;
    const retired = inputs.filter((table) => !outputs.includes(table));
    const written = outputs.filter((table) => !inputs.includes(table));
    const storedBytes = rows.metadata.storedBytes + sizeOfLevel(written);
    const ids = inputs.map(({ id }) => id);
    rows.compacted(level, ids, outputs, { ...progress, storedBytes });
    state.compacted(withCompactionApplied(state.levels, { level, inputs }, outputs), retired);
  }
}

function hasGarbage({ deletions, hiddenBytes, expiry }: TableMeta): boolean {
  return deletions > 0 || hiddenBytes !== undefined || expiry !== undefined;
}

function resolveInputs(levels: Levels, { inputs }: RunningCompaction): readonly TableMeta[] {
  const tables = new Map(levels.flat().map((table) => [table.id, table]));
  return inputs.flatMap((id) => tables.get(id) ?? []);
}

/**
 * Groups the inputs into sorted runs, newest first. Each level 0 table is its own run, and the inputs of each deeper
 * level form one run.
 */
function groupIntoRuns(
  levels: Levels,
  inputs: readonly TableMeta[],
): readonly (readonly TableMeta[])[] {
  const chosen = new Set(inputs);
  const [flushed = [], ...deeper] = levels.map((level) =>
    level.filter((table) => chosen.has(table)),
  );
  return [...flushed.map((table) => [table]), ...deeper].filter((run) => run.length > 0);
}
