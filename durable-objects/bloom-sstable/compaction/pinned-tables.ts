/**
 * @module
 * Retains the tables that a compaction has replaced until all reads that started earlier have finished.
 */
import type { TableMeta } from "../table/table.ts";

interface Retired {
  /** Reads that started in this epoch or earlier may still use these tables. */
  readonly age: number;
  readonly tables: readonly TableMeta[];
}

export class PinnedTables {
  #age = 0;
  /** The number of running reads, by the epoch in which they started. */
  readonly #readers = new Map<number, number>();
  #retired: readonly Retired[] = [];

  async during<Result>(work: () => Promise<Result>): Promise<Result> {
    const age = this.#age;
    this.#readers.set(age, (this.#readers.get(age) ?? 0) + 1);
    try {
      return await work();
    } finally {
      const left = (this.#readers.get(age) ?? 1) - 1;
      if (left === 0) this.#readers.delete(age);
      else this.#readers.set(age, left);
    }
  }

  retire(tables: readonly TableMeta[]): void {
    this.#retired = [...this.#retired, { age: this.#age, tables }];
    this.#age += 1;
  }

  /** Replaced tables that have not been released yet. */
  get retired(): readonly TableMeta[] {
    return this.#retired.flatMap(({ tables }) => tables);
  }

  /** Returns replaced tables that no read uses any more. Each table is returned once. */
  release(): readonly TableMeta[] {
    const oldest = Math.min(...this.#readers.keys());
    const free = this.#retired.filter(({ age }) => age < oldest);
    if (free.length > 0) this.#retired = this.#retired.filter(({ age }) => age >= oldest);
    return free.flatMap(({ tables }) => tables);
  }
}
