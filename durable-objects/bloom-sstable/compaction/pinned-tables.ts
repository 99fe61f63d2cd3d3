/**
 * @module
 * Retains the tables that a compaction has replaced until all reads that started earlier have finished.
 */
import type { TableMeta } from "../table/table.ts";

interface RetiredTables {
  /** Reads that started in this epoch or earlier may still use these tables. */
  readonly epoch: number;
  readonly tables: readonly TableMeta[];
}

export class PinnedTables {
  #epoch = 0;
  /** The number of running reads, by the epoch in which they started. */
  readonly #readers = new Map<number, number>();
  #retired: readonly RetiredTables[] = [];

  async during<Result>(work: () => Promise<Result>): Promise<Result> {
    const epoch = this.#epoch;
    this.#readers.set(epoch, (this.#readers.get(epoch) ?? 0) + 1);
    try {
      return await work();
    } finally {
      const remainingReaders = (this.#readers.get(epoch) ?? 1) - 1;
      if (remainingReaders === 0) this.#readers.delete(epoch);
      else this.#readers.set(epoch, remainingReaders);
    }
  }

  retire(tables: readonly TableMeta[]): void {
    this.#retired = [...this.#retired, { epoch: this.#epoch, tables }];
    this.#epoch += 1;
  }

  /** Replaced tables that have not been released yet. */
  get retired(): readonly TableMeta[] {
    return this.#retired.flatMap(({ tables }) => tables);
  }

  /** Returns replaced tables that no read uses any more. Each table is returned once. */
  release(): readonly TableMeta[] {
    const oldest = Math.min(...this.#readers.keys());
    const unpinned = this.#retired.filter(({ epoch }) => epoch < oldest);
    if (unpinned.length > 0) this.#retired = this.#retired.filter(({ epoch }) => epoch >= oldest);
    return unpinned.flatMap(({ tables }) => tables);
  }
}
