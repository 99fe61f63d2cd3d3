/** The location of corrupt stored data. Corrupt data is never returned to a caller. */
export interface CorruptLocation {
  /** The ID of the SSTable, or the name of the SQLite table: `wal`, `manifest`, `fences`, `batches`, `ops`, `outbox` or `timers`. */
  readonly table: string;
  /** The block or row number, or null if the damage is not in a numbered block or row. */
  readonly block: number | null;
  readonly detail: string;
}

/** Describes the damage for a key whose last write was in a damaged row of the log. */
export function lostWriteLocation(row: number): CorruptLocation {
  const detail = "this row of the log was damaged, and the last write of each of its keys is lost";
  return { table: "wal", block: row, detail };
}

/** A table that is `missing` or of a `later_version` may be intact, and readable by another deployment. */
export type Fault = "damaged" | "missing" | "later_version";

export class Corrupt extends Error {
  override readonly name = "Corrupt";
  readonly place: CorruptLocation;
  readonly fault: Fault;

  constructor(place: CorruptLocation, fault: Fault = "damaged") {
    super(`${place.table}, block ${place.block}: ${place.detail}`);
    this.place = place;
    this.fault = fault;
  }
}
