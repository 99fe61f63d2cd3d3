/**
 * @module
 * Retains the tables that a compaction has replaced until all reads that started earlier have finished, and no snapshot
 * needs them.
 */
import type { TableMeta } from "../table/table.ts";

interface RetiredTable {
  /** Reads that started in this epoch or earlier may still use the table. */
  readonly epoch: number;
  readonly table: TableMeta;
}

export class PinnedTables {
  #epoch = 0;
  /** The number of running reads, by the epoch in which they started. */
  readonly #readers = new Map<number, number>();
  /** The number of snapshots that need a table, by its ID. */
  readonly #holders = new Map<string, number>();
  #held: readonly TableMeta[] = [];
  /** Oldest first. */
  readonly #retired: RetiredTable[] = [];

  /** Retains every table that is replaced while `work` runs, even one that is written later. For short reads only. */
  async during<Result>(work: () => Promise<Result>): Promise<Result> {
    const epoch = this.#epoch;
    addToCount(this.#readers, epoch, 1);
    try {
      return await work();
    } finally {
      addToCount(this.#readers, epoch, -1);
    }
  }

  /** Retains just these tables until `unhold`, so the space that this takes does not grow with later writes. */
  hold(tables: readonly TableMeta[]): void {
    for (const { id } of tables) addToCount(this.#holders, id, 1);
  }

  unhold(tables: readonly TableMeta[]): void {
    for (const { id } of tables) addToCount(this.#holders, id, -1);
    this.retire([]);
  }

  /** Retires these tables and the held ones, except those that a snapshot still needs. */
  retire(tables: readonly TableMeta[]): void {
    const replaced = [...this.#held, ...tables];
    this.#held = replaced.filter(({ id }) => this.#holders.has(id));
    for (const table of replaced) {
      if (!this.#holders.has(table.id)) this.#retired.push({ epoch: this.#epoch, table });
    }
    this.#epoch += 1;
  }

  /** Replaced tables that a snapshot needs. */
  get held(): readonly TableMeta[] {
    return this.#held;
  }

  /** The other replaced tables that have not been released yet. */
  get retired(): readonly TableMeta[] {
    return this.#retired.map(({ table }) => table);
  }

  /** Returns retired tables that no read uses any more. Each table is returned once. */
  release(countMax: number = Number.POSITIVE_INFINITY): readonly TableMeta[] {
    const oldest = Math.min(...this.#readers.keys());
    const unpinned = this.#retired.filter(({ epoch }) => epoch < oldest).length;
    return this.#retired.splice(0, Math.min(unpinned, countMax)).map(({ table }) => table);
  }
}

function addToCount<Key>(counts: Map<Key, number>, key: Key, change: 1 | -1): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
