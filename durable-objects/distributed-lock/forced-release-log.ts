/**
 * @module
 * An audit log of force-released leases, with the API key that released each.
 */
import { FORCE_RELEASED_LEASES_MAX } from "../../shared/protocols/distributed-lock/limits.ts";
import { readRows, type Sql } from "../sql.ts";

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS forced (
    seq INTEGER PRIMARY KEY, atMs INTEGER NOT NULL, lock TEXT NOT NULL, holder TEXT NOT NULL, fence INTEGER NOT NULL,
    byKey TEXT NOT NULL
  );
`;

export interface ForcedRelease {
  readonly seq: number;
  readonly atMs: number;
  readonly lock: string;
  /** Null if another Redlock client held the lock. */
  readonly holder: string | null;
  /** The lease's fencing token, or 0 if another Redlock client held the lock. */
  readonly fence: number;
  /** Name of the API key. */
  readonly byKey: string;
}

export class ForcedReleaseLog {
  readonly #sql: Sql;

  constructor(sql: Sql) {
    this.#sql = sql;
    sql.exec(SCHEMA);
  }

  add({ atMs, lock, holder, fence, byKey }: Omit<ForcedRelease, "seq">): void {
    const insert = "INSERT INTO forced (atMs, lock, holder, fence, byKey) VALUES (?, ?, ?, ?, ?)";
    this.#sql.exec(insert, atMs, lock, holder ?? "", fence, byKey);
    this.#sql.exec(
      "DELETE FROM forced WHERE seq <= (SELECT MAX(seq) FROM forced) - ?",
      FORCE_RELEASED_LEASES_MAX,
    );
  }

  has(lock: string, fence: number): boolean {
    const query = "SELECT seq FROM forced WHERE lock = ? AND fence = ? LIMIT 1";
    return readRows(this.#sql, query, lock, fence).length > 0;
  }

  /** Returns the entries after `seq`, oldest first. */
  after(seq: number, limit: number): readonly ForcedRelease[] {
    const query = "SELECT * FROM forced WHERE seq > ? ORDER BY seq LIMIT ?";
    const rows = readRows<ForcedRelease>(this.#sql, query, seq, limit);
    return rows.map((row) => ({ ...row, holder: row.holder || null }));
  }
}
