/**
 * @module
 * Stores the highest fencing token that each resource has seen.
 *
 * A space's tokens increase monotonically across all its locks. A resource can therefore be evicted once all valid
 * leases have a higher token than the resource has seen. For an unknown resource, a token below the highest evicted
 * token may be stale, and is rejected.
 */
import { RESOURCES_MAX } from "../../shared/protocols/distributed-lock/limits.ts";
import { readRows, type Sql } from "../sql.ts";
import { RowCount } from "./row-count.ts";

export type FenceCheckResult =
  | { readonly kind: "accepted"; readonly highest: number }
  | { readonly kind: "stale_fence"; readonly highest: number }
  | { readonly kind: "too_many_resources" };

/** Resources are evicted in batches of this size, because each eviction scans the whole table. */
const EVICTION_BATCH_SIZE = RESOURCES_MAX / 10;
/** The name of the row that holds the highest evicted token. No real resource has an empty name. */
const EVICTED_ROW = "";

export class ResourceRows {
  readonly #sql: Sql;
  readonly #count: RowCount;

  constructor(sql: Sql) {
    this.#sql = sql;
    sql.exec(
      "CREATE TABLE IF NOT EXISTS resources (name TEXT PRIMARY KEY, highest INTEGER NOT NULL) WITHOUT ROWID",
    );
    this.#count = new RowCount(sql, "resources", RESOURCES_MAX);
  }

  /**
   * Accepts a fencing token, unless the resource has seen a higher one.
   *
   * @param getLowestHeldFence returns the lowest token that may still be held. Called only when the table is full
   */
  check(resource: string, fence: number, getLowestHeldFence: () => number): FenceCheckResult {
    const stored = this.#highest(resource);
    const highest = stored ?? this.#highest(EVICTED_ROW) ?? 0;
    if (highest > fence) return { kind: "stale_fence", highest };
    if (stored === null) {
      const hasRoom = !this.#count.isFull() || this.#evictBelow(getLowestHeldFence());
      if (!hasRoom) return { kind: "too_many_resources" };
      this.#count.add();
    }
    if (stored !== fence) this.#save(resource, fence);
    return { kind: "accepted", highest: fence };
  }

  #highest(name: string): number | null {
    const query = "SELECT highest FROM resources WHERE name = ?";
    return readRows<{ highest: number }>(this.#sql, query, name)[0]?.highest ?? null;
  }

  #save(name: string, highest: number): void {
    this.#sql.exec("INSERT OR REPLACE INTO resources VALUES (?, ?)", name, highest);
  }

  /** Returns whether any resource was evicted. */
  #evictBelow(fence: number): boolean {
    const evictableQuery =
      "SELECT name FROM resources WHERE name > '' AND highest < ? ORDER BY highest LIMIT ?";
    const query = `DELETE FROM resources WHERE name IN (${evictableQuery}) RETURNING highest`;
    const evicted = this.#count.delete(() =>
      readRows<{ highest: number }>(this.#sql, query, fence, EVICTION_BATCH_SIZE),
    );
    if (evicted.length === 0) return false;
    const highest = evicted.reduce((max, row) => Math.max(max, row.highest), 0);
    if (this.#highest(EVICTED_ROW) === null) this.#count.add();
    this.#save(EVICTED_ROW, highest);
    return true;
  }
}
