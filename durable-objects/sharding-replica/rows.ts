/**
 * @module
 * The rows of the directory's own database: who owns which slot, and the progress of each slot that is moving.
 * Every step of a migration is decided from these rows, so a migration can continue after a crash.
 */
import type { MappedShard, ShardMap } from "../../shared/protocols/sharding-replica/shard-map.ts";
import type { Sql } from "../sql.ts";

/**
 * The progress of a slot on its way from `source` to `target`.
 *
 * - `planned`: the target may still have old records.
 * - `copying`: the target is importing records.
 * - `copied`: the target has received all records once.
 * - `verified`: both had the same records, except for writes that arrived in the meantime.
 * - `switching`: the source may already reject writes; the target does not own the slot yet.
 * - `handing_over`: the target may already own the slot.
 * - `switched`: the map names the target; the source still has its copy.
 */
export type MoveStep =
  "planned" | "copying" | "copied" | "verified" | "switching" | "handing_over" | "switched";

/** Whether the slot is in the middle of its cutover, during which both shards may reject it. */
export function isInCutover({ step }: Pick<Move, "step">): boolean {
  return step === "switching" || step === "handing_over";
}

export interface Move {
  readonly slot: number;
  readonly source: string;
  readonly target: string;
  readonly step: MoveStep;
  /** The slot is moving back, because the migration was rolled back after the slot had been switched. */
  readonly isBack: 0 | 1;
  /** The epoch of the mark `importing` on the target. */
  readonly importEpoch: number;
  /** The target has all changes of the source up to this sequence number. */
  readonly cursor: number;
  /** How often the copy was restarted because the two sides differed. */
  readonly restarts: number;
}

export type MigrationPhase =
  | "dual"
  | "copying"
  | "verifying"
  | "switching"
  | "cleaning"
  | "done"
  | "rolling_back"
  | "rolled_back";

export interface Migration {
  readonly id: string;
  readonly phase: MigrationPhase;
  /** The shard that is added or removed. */
  readonly shard: string;
  readonly kind: "join" | "leave";
  readonly totalSlots: number;
  readonly copiedKeys: number;
  /** When a slot was last switched, by this migration or an earlier one. */
  readonly switchedAtMs: number;
  /** The longest time for which a slot rejected writes. */
  readonly longestPauseMs: number;
}

export interface ShardRow {
  readonly id: string;
  readonly position: number;
  readonly incarnation: number;
  /** The URL of the replica that was promoted to primary; empty while the configured primary is in use. */
  readonly promoted: string;
  /** The shard has no primary: the old primary was abandoned, and no replica has been promoted yet. */
  readonly isDown: 0 | 1;
}

/** Returns the databases of a shard, from the configuration and the promotions. */
export type DatabaseResolver = (shard: ShardRow) => {
  readonly primary: string;
  readonly replicas: readonly string[];
};

export interface OwnerRow {
  readonly slot: number;
  readonly shard: string;
  readonly since: number;
}

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS epochs (one INTEGER PRIMARY KEY CHECK (one = 1), last INTEGER NOT NULL, map INTEGER NOT NULL);
  CREATE TABLE IF NOT EXISTS shards (
    id TEXT PRIMARY KEY, position INTEGER NOT NULL, incarnation INTEGER NOT NULL, promoted TEXT NOT NULL,
    isDown INTEGER NOT NULL
  );
  CREATE TABLE IF NOT EXISTS slots (slot INTEGER PRIMARY KEY, shard TEXT NOT NULL, since INTEGER NOT NULL);
  CREATE TABLE IF NOT EXISTS migrations (
    id TEXT PRIMARY KEY, phase TEXT NOT NULL, shard TEXT NOT NULL, kind TEXT NOT NULL, totalSlots INTEGER NOT NULL,
    copiedKeys INTEGER NOT NULL, switchedAtMs INTEGER NOT NULL, longestPauseMs INTEGER NOT NULL
  );
  CREATE TABLE IF NOT EXISTS moves (
    slot INTEGER PRIMARY KEY, source TEXT NOT NULL, target TEXT NOT NULL, step TEXT NOT NULL, isBack INTEGER NOT NULL,
    importEpoch INTEGER NOT NULL, cursor INTEGER NOT NULL, restarts INTEGER NOT NULL
  );
  CREATE TABLE IF NOT EXISTS snapshot (one INTEGER PRIMARY KEY CHECK (one = 1), map INTEGER NOT NULL, owners TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS notices (migration TEXT NOT NULL, text TEXT NOT NULL, PRIMARY KEY (migration, text));
`;

const INITIAL_MOVE_STATE = {
  step: "planned",
  isBack: 0,
  importEpoch: 0,
  cursor: 0,
  restarts: 0,
} as const;

const RETAINED_MIGRATIONS_MAX = 100;

/** Alias for the ID of the newest migration. */
const LATEST = "latest";

/** Takes the place of a migration's ID in the notices that an unfinished bootstrap leaves for its retry. */
const BOOTSTRAP = "bootstrap";

const WHERE_LATEST = "WHERE rowid = (SELECT MAX(rowid) FROM migrations)";

/** False once the sources are being emptied or the migration is already being rolled back. */
export function canBeUndone(phase: MigrationPhase): boolean {
  return ["dual", "copying", "verifying", "switching"].includes(phase);
}

const FINISHED_PHASES: ReadonlySet<MigrationPhase> = new Set(["done", "rolled_back"]);

export class DirectoryRows {
  readonly #sql: Sql;
  readonly #resolveDatabases: DatabaseResolver;
  #map: ShardMap | null = null;
  #shards: readonly ShardRow[] | null = null;

  constructor(sql: Sql, databases: DatabaseResolver) {
    this.#sql = sql;
    this.#resolveDatabases = databases;
    sql.exec(SCHEMA);
  }

  /** Allocates an epoch that is higher than that of any mark. */
  nextEpoch(): number {
    this.#sql.exec("UPDATE epochs SET last = last + 1");
    return this.#read<{ last: number }>("SELECT last FROM epochs")[0]?.last ?? 0;
  }

  /** Allocates the epoch for the marks of slots that start empty, and remembers it until a bootstrap has reported them. */
  nextEmptyEpoch(): number {
    const epoch = this.nextEpoch();
    this.addNotice(BOOTSTRAP, String(epoch));
    return epoch;
  }

  emptyEpochs(): readonly number[] {
    return this.notices(BOOTSTRAP).map(Number);
  }

  forgetEmptyEpochs(): void {
    this.#sql.exec("DELETE FROM notices WHERE migration = ?", BOOTSTRAP);
  }

  /** Returns the shard map, or null before the first `publish`. */
  map(): ShardMap | null {
    this.#map ??= this.#readMap();
    return this.#map;
  }

  /** Runs `change`, and publishes its effects to Workers as one new map. */
  publish(change: () => void): void {
    change();
    this.#sql.exec("UPDATE epochs SET last = last + 1, map = last + 1");
    this.#map = null;
  }

  /** Whether the owners have been decided. The shards may not have been notified yet. */
  isBegun(): boolean {
    return this.#read("SELECT last FROM epochs").length > 0;
  }

  /** Starts counting epochs after `lastEpoch`, the highest of all marks. */
  begin(lastEpoch: number): void {
    this.#sql.exec("INSERT INTO epochs VALUES (1, ?, 0)", lastEpoch);
  }

  shards(): readonly ShardRow[] {
    this.#shards ??= this.#read<ShardRow>("SELECT * FROM shards ORDER BY position");
    return this.#shards;
  }

  /** Once a map exists, this must be called inside `publish`. */
  saveShard({ id, position, incarnation, promoted, isDown }: ShardRow): void {
    const values = [id, position, incarnation, promoted, isDown] as const;
    this.#sql.exec("INSERT OR REPLACE INTO shards VALUES (?, ?, ?, ?, ?)", ...values);
    this.#shards = null;
  }

  /** Once a map exists, this must be called inside `publish`. */
  saveOwner(slot: number, shard: string, since: number): void {
    this.#sql.exec("INSERT OR REPLACE INTO slots VALUES (?, ?, ?)", slot, shard, since);
  }

  owners(): readonly OwnerRow[] {
    return this.#read<OwnerRow>("SELECT * FROM slots ORDER BY slot");
  }

  /** Returns the unfinished migration. There is at most one. */
  runningMigration(): Migration | null {
    const latest = this.migration(LATEST);
    return latest === null || FINISHED_PHASES.has(latest.phase) ? null : latest;
  }

  /** @param id a migration's ID, or `LATEST` */
  migration(id: string): Migration | null {
    const [found] =
      id === LATEST
        ? this.#read<Migration>("SELECT * FROM migrations ORDER BY rowid DESC LIMIT 1")
        : this.#read<Migration>("SELECT * FROM migrations WHERE id = ?", id);
    return found ?? null;
  }

  startMigration(
    { id, shard, kind }: Pick<Migration, "id" | "shard" | "kind">,
    moves: readonly Pick<Move, "slot" | "source" | "target">[],
  ): void {
    const values = "?, 'dual', ?, ?, ?, 0, COALESCE(MAX(switchedAtMs), 0), 0";
    const insert = `INSERT INTO migrations SELECT ${values} FROM migrations`;
    this.#sql.exec(insert, id, shard, kind, moves.length);
    const old = "SELECT rowid FROM migrations ORDER BY rowid DESC LIMIT -1 OFFSET ?";
    this.#sql.exec(`DELETE FROM migrations WHERE rowid IN (${old})`, RETAINED_MIGRATIONS_MAX);
    this.#sql.exec("DELETE FROM notices WHERE migration NOT IN (SELECT id FROM migrations)");
    this.#sql.exec("DELETE FROM moves");
    for (const move of moves) this.saveMove({ ...move, ...INITIAL_MOVE_STATE });
  }

  /** Changes the phase, unless the migration is no longer in the phase `from`. */
  setPhase(id: string, from: MigrationPhase, to: MigrationPhase): void {
    this.#sql.exec("UPDATE migrations SET phase = ? WHERE id = ? AND phase = ?", to, id, from);
  }

  /** Returns a migration's notices for operators, oldest first. They are retained after the migration has ended. */
  notices(id: string): readonly string[] {
    const query = "SELECT text FROM notices WHERE migration = ? ORDER BY rowid";
    return this.#read<{ text: string }>(query, id).map(({ text }) => text);
  }

  addNotice(id: string, text: string): void {
    this.#sql.exec("INSERT INTO notices VALUES (?, ?)", id, text);
  }

  recordSwitch(nowMs: number): void {
    this.#sql.exec(`UPDATE migrations SET switchedAtMs = ? ${WHERE_LATEST}`, nowMs);
  }

  countCopied(keys: number): void {
    this.#sql.exec(`UPDATE migrations SET copiedKeys = copiedKeys + ? ${WHERE_LATEST}`, keys);
  }

  recordPause(ms: number): void {
    const query = `UPDATE migrations SET longestPauseMs = MAX(longestPauseMs, ?) ${WHERE_LATEST}`;
    this.#sql.exec(query, ms);
  }

  moves(): readonly Move[] {
    return this.#read<Move>("SELECT * FROM moves ORDER BY slot");
  }

  move(slot: number): Move | null {
    return this.#read<Move>("SELECT * FROM moves WHERE slot = ?", slot)[0] ?? null;
  }

  saveMove(move: Move): void {
    const { slot, source, target, step, isBack, importEpoch, cursor, restarts } = move;
    const values = [slot, source, target, step, isBack, importEpoch, cursor] as const;
    const insert = "INSERT OR REPLACE INTO moves VALUES (?, ?, ?, ?, ?, ?, ?, ?)";
    this.#sql.exec(insert, ...values, restarts);
  }

  endMove(slot: number): void {
    this.#sql.exec("DELETE FROM moves WHERE slot = ?", slot);
  }

  #readMap(): ShardMap | null {
    const [epochs] = this.#read<{ map: number }>("SELECT map FROM epochs");
    if (epochs === undefined || epochs.map === 0) return null;
    const shards = this.shards();
    const positions = new Map(shards.map(({ id }, index) => [id, index]));
    const slots = this.#ownersInMap(epochs.map);
    return {
      epoch: epochs.map,
      shards: shards.map((shard) => this.#toMappedShard(shard)),
      owners: slots.map(({ shard }) => positions.get(shard) ?? -1),
      since: slots.map(({ since }) => since),
    };
  }

  /**
   * Returns the owners from a copy in a single row, so that a wake does not read a row for each slot. Every version
   * changes owners only together with the map's epoch, so an outdated copy is detected even after a rollback.
   */
  #ownersInMap(epoch: number): readonly OwnerRow[] {
    const [copy] = this.#read<{ owners: string }>(
      "SELECT owners FROM snapshot WHERE map = ?",
      epoch,
    );
    if (copy !== undefined) return JSON.parse(copy.owners) as OwnerRow[];
    const owners = this.owners();
    this.#sql.exec(
      "INSERT OR REPLACE INTO snapshot VALUES (1, ?, ?)",
      epoch,
      JSON.stringify(owners),
    );
    return owners;
  }

  #toMappedShard(shard: ShardRow): MappedShard {
    const { id, incarnation, isDown } = shard;
    const { primary, replicas } = this.#resolveDatabases(shard);
    return { id, incarnation, primary: isDown === 1 ? null : primary, replicas };
  }

  #read<Row>(query: string, ...bindings: readonly (string | number)[]): Row[] {
    return this.#sql.exec(query, ...bindings).toArray() as Row[];
  }
}
