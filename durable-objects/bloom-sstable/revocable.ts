/**
 * @module
 * Handles that throw once they are revoked. The engine of a destroyed store may be in the middle of a write, a flush or a
 * compaction, which must neither bring data back nor touch the store's successor.
 */
import type { Sql } from "./rows/sql.ts";
import type { TableStorage } from "./storage/table-storage.ts";

export class Revocable {
  isRevoked = false;

  sql(sql: Sql): Sql {
    return {
      run: (...statement) => this.#use(sql).run(...statement),
      all: (...query) => this.#use(sql).all(...query),
      atomically: (work) => this.#use(sql).atomically(work),
      sizeBytes: () => this.#use(sql).sizeBytes(),
    };
  }

  tables(tables: TableStorage): TableStorage {
    return {
      write: async (...table) => await this.#use(tables).write(...table),
      read: async (...part) => await this.#use(tables).read(...part),
      remove: async (ids) => await this.#use(tables).remove(ids),
      list: async () => await this.#use(tables).list(),
    };
  }

  #use<Handle>(handle: Handle): Handle {
    if (this.isRevoked) throw new Error("The store was destroyed.");
    return handle;
  }
}
