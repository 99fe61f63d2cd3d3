/**
 * @module
 * Measures how much more the SQLite database can hold. A full LSM tree cannot recover: a delete appends a tombstone,
 * and a compaction writes new tables before it drops the old ones.
 *
 * The limit depends on the account's plan, and no API reports it. Whenever the database is about to outgrow the size
 * that is known to fit, a probe therefore inserts filler rows and rolls them back.
 */
import { isStorageFull } from "../../../shared/kernel/errors.ts";
import type { Clock } from "../../../shared/kernel/time.ts";
import type { SpaceUsage } from "../size-limit.ts";
import type { SizeSettings } from "../size-settings.ts";
import type { Sql } from "./sql.ts";
import type { StoreRows } from "./store-rows.ts";

/** The size of a filler row as a fraction of the reserve. This is the precision of the probe. */
const FILLER_SHARE = 1 / 16;
/** The share of the reserve that the database is assumed to hold without a probe, so that small stores never probe. */
const ASSUMED_CAPACITY_SHARE = 1 / 4;
/** How long a measured limit is trusted. It is measured again afterwards, because a plan upgrade may have raised it. */
const LIMIT_TTL_MS = 60_000;
/** What a Durable Object holds on each Workers plan. */
const PLAN_BYTES = { free: 1e9, paid: 1e10 };

/**
 * Uses `SELECT` so that SQLite rolls back only this statement when the database is full. With `VALUES`, SQLite would
 * abort the whole transaction, and Cloudflare would reset the Durable Object. The `ops` table is reused because a full
 * database may have no room for a new table.
 */
const INSERT_FILLER = "INSERT INTO ops (until_ms, known) SELECT 0, zeroblob(?)";

class Rollback extends Error {}

interface HeadroomDeps {
  readonly sql: Sql;
  readonly rows: StoreRows;
  readonly settings: Pick<SizeSettings, "reserveBytes">;
  readonly clock: Clock;
}

export class Headroom {
  readonly #deps: HeadroomDeps;
  #capacityBytes: number;
  #nextProbeMs = 0;
  #isShort = false;
  #lastSizeBytes = 0;
  /** Whether the last probe has hit the database's limit. */
  #isLimitKnown = false;

  constructor(deps: HeadroomDeps) {
    this.#deps = deps;
    this.#capacityBytes =
      deps.rows.metadata.capacityBytes ?? ASSUMED_CAPACITY_SHARE * deps.settings.reserveBytes;
  }

  /** Whether the last measurement found less free space than the reserve. */
  get isShort(): boolean {
    return this.#isShort;
  }

  /**
   * Returns the database's size, and the size at which only the reserve is left. A probe finds that limit too late for a
   * warning, so the Free plan is assumed until the database has outgrown it.
   */
  usage(isFresh: boolean): SpaceUsage {
    const { sql, settings } = this.#deps;
    const capacity = this.#capacityBytes;
    const assumedBytes = capacity > PLAN_BYTES.free ? PLAN_BYTES.paid : PLAN_BYTES.free;
    const measuredBytes = Math.max(capacity - settings.reserveBytes, Math.ceil(capacity / 2));
    return {
      sizeBytes: isFresh ? sql.sizeBytes() : this.#lastSizeBytes,
      limitBytes: this.#isLimitKnown ? measuredBytes : assumedBytes,
    };
  }

  /**
   * Returns the free space that remains after `incomingBytes` are added, as a multiple of the reserve. Below 1, the
   * reserve is in use.
   */
  measure(incomingBytes = 0): number {
    const { sql, settings, clock } = this.#deps;
    const sizeBytes = sql.sizeBytes();
    this.#lastSizeBytes = sizeBytes;
    // Rewriting a small store needs no more free space than the store's current size.
    const reserveBytes = Math.min(settings.reserveBytes, sizeBytes);
    const freeReserves = () => (this.#capacityBytes - sizeBytes - incomingBytes) / reserveBytes;
    if (freeReserves() < 1 && clock() >= this.#nextProbeMs) {
      this.#probe({ sizeBytes, wantedBytes: incomingBytes + 2 * reserveBytes });
    }
    this.#isShort = freeReserves() < 1;
    return freeReserves();
  }

  #probe({ sizeBytes, wantedBytes }: Record<"sizeBytes" | "wantedBytes", number>): void {
    const { sql, rows, settings, clock } = this.#deps;
    const fillerBytes = Math.ceil(FILLER_SHARE * settings.reserveBytes);
    let freeBytes = 0;
    try {
      sql.atomically(() => {
        for (; freeBytes < wantedBytes; freeBytes += fillerBytes) {
          sql.run(INSERT_FILLER, fillerBytes);
        }
        throw new Rollback();
      });
    } catch (error) {
      if (!(error instanceof Rollback || isStorageFull(error))) throw error;
    }
    this.#capacityBytes = sizeBytes + freeBytes;
    this.#isLimitKnown = freeBytes < wantedBytes;
    if (this.#isLimitKnown) this.#nextProbeMs = clock() + LIMIT_TTL_MS;
    else rows.updateMetadata({ capacityBytes: this.#capacityBytes });
  }
}
