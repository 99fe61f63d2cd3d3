/**
 * @module
 * The SQLite tables of a space: its fencing token, the latest lease of each lock, finished requests, the highest token
 * that each resource has seen, and the queue positions of requests whose wait has timed out.
 */
import { assert } from "../../shared/kernel/assert.ts";
import { boundedCache } from "../../shared/kernel/bounded-cache.ts";
import {
  ENDED_LEASE_RETENTION_MS,
  LOCKS_MAX,
  QUEUE_POSITION_TTL_MS,
  REQUEST_DEDUP_WINDOW_MS,
  REQUESTS_MAX,
  RESERVED_POSITIONS_MAX,
} from "../../shared/protocols/distributed-lock/limits.ts";
import { readRows, type Sql } from "../sql.ts";
import { type FenceCheckResult, ResourceRows } from "./fencing-token-rows.ts";
import { getEndReason, type Lease, parseLease } from "./lease.ts";
import type { AcquireRequest, CapacityLimit } from "./queue/lock-queue.ts";
import { RowCount } from "./row-count.ts";
import { slotName, slotToLock } from "./semaphore-slots.ts";

const SCHEMA = `
  CREATE TABLE IF NOT EXISTS server (
    one INTEGER PRIMARY KEY CHECK (one = 1), object TEXT NOT NULL, fence INTEGER, waitsUntilMs INTEGER NOT NULL
  );
  CREATE TABLE IF NOT EXISTS leases (
    lock TEXT PRIMARY KEY, endsAtMs INTEGER NOT NULL, json TEXT NOT NULL
  ) WITHOUT ROWID;
  DROP INDEX IF EXISTS leases_by_end;
  CREATE TABLE IF NOT EXISTS requests (
    lock TEXT NOT NULL, owner TEXT NOT NULL, request TEXT NOT NULL, endedAtMs INTEGER NOT NULL,
    PRIMARY KEY (lock, owner, request)
  ) WITHOUT ROWID;
  CREATE INDEX IF NOT EXISTS requests_by_end ON requests (endedAtMs);
  CREATE TABLE IF NOT EXISTS places (
    lock TEXT NOT NULL, owner TEXT NOT NULL, request TEXT NOT NULL, arrivedAtMs INTEGER NOT NULL,
    endedAtMs INTEGER NOT NULL, PRIMARY KEY (lock, owner, request)
  ) WITHOUT ROWID;
`;

/** Number of rows to delete from a full table at once, so that no request has to wait for a huge cleanup. */
const CLEANUP_BATCH_SIZE = 1_000;
/**
 * A regular cleanup deletes up to twice as many old requests as were added, plus this many. After a burst, no single
 * request pays for the whole backlog.
 */
const BACKLOG_STEP_SIZE = 5;
/**
 * Minimum interval between cleanups of old leases and requests. A cleanup scans all leases, because an index would add
 * a billed row to every write.
 */
const CLEANUP_INTERVAL_MS = 1_000;
const LEASE_CACHE_SIZE = 2_000;
/** Fencing tokens are reserved in blocks of this size, so that most leases need no extra write. */
const FENCE_BLOCK_SIZE = 1_000;
/** Upper bound on the number of leases in progress, which have a fencing token but no row yet. */
const PENDING_LEASES_MAX = 1_000;
/**
 * The retention of stored queue positions, and the interval between their cleanups. A request may wait for 30 s, and
 * needs its position after a restart.
 */
const POSITION_RETENTION_MS = 60_000;
/** Margin added to the stored `waitsUntilMs`, so that it is written at most once per this interval. */
const WAIT_MARGIN_MS = 1_000;

interface PositionRow {
  readonly arrivedAtMs: number;
  readonly endedAtMs: number;
}

interface ServerRow {
  readonly object: string;
  readonly fence: number | null;
  readonly waitsUntilMs: number;
}

export interface RequestRef {
  readonly lock: string;
  readonly owner: string;
  readonly request: string;
}

/** Selects a page of locks, sorted by name: those after `after` whose names start with `prefix`. */
export interface LockPage {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
}

/** Sorts after every character that a lock name can contain. */
const NAME_UPPER_BOUND = "\x7f";

type LeaseRef = Pick<AcquireRequest, "lock" | "isRemembered" | "holders">;

/**
 * The key under which a lease that reached its hold limit is recorded among the finished requests. No real owner has an
 * empty name.
 */
const holdLimitKey = (lease: string) => ({ owner: "", request: lease });

export class LockRows {
  /**
   * A random ID of this Durable Object's storage, which identifies its locks on the nodes. If the storage is lost, a
   * new ID is generated.
   */
  readonly object: string;
  readonly #sql: Sql;
  #fence: number | null;
  /** Tokens up to this one are reserved, and may be used without a write. */
  #reservedFenceMax: number;
  #waitsUntilMs: number;
  readonly #lockCount: RowCount;
  readonly #requestCount: RowCount;
  readonly #resources: ResourceRows;
  /** An upper bound on the number of stored queue positions. */
  #positionCount = 0;
  #positionsPrunedAtMs = 0;
  #requestsPrunedAtMs = 0;
  #requestsSincePrune = 0;
  /** When a cleanup last deleted all old leases. */
  #leasesPrunedAtMs = 0;
  readonly #leaseCache = new Map<string, Lease | null>();
  readonly #slotCache = boundedCache<readonly string[]>({
    entriesMax: LEASE_CACHE_SIZE,
    ttlMs: Infinity,
  });

  constructor(sql: Sql, newId: () => string) {
    this.#sql = sql;
    sql.exec(SCHEMA);
    const newServer = { object: newId(), fence: null, waitsUntilMs: 0 };
    sql.exec("INSERT OR IGNORE INTO server VALUES (1, ?, NULL, 0)", newServer.object);
    // The row is missing until the first write (see `createOnFirstWrite`).
    const [server = newServer] = readRows<ServerRow>(this.#sql, "SELECT * FROM server");
    this.object = server.object;
    this.#fence = server.fence;
    this.#reservedFenceMax = server.fence ?? 0;
    this.#waitsUntilMs = server.waitsUntilMs;
    this.#lockCount = new RowCount(sql, "leases", LOCKS_MAX);
    this.#requestCount = new RowCount(sql, "requests", REQUESTS_MAX);
    this.#resources = new ResourceRows(sql);
  }

  /** The highest fencing token used so far. Null in new storage, until it has been loaded from the nodes. */
  get fence(): number | null {
    return this.#fence;
  }

  /** Initializes the fencing token, so that new tokens exceed `highest`. Has no effect if it is already initialized. */
  initFence(highest: number): void {
    this.#fence ??= highest;
  }

  nextFence(): number {
    assert(this.#fence !== null, "the highest fencing token is known");
    this.#fence += 1;
    if (this.#fence > this.#reservedFenceMax) {
      this.#reservedFenceMax = this.#fence + FENCE_BLOCK_SIZE;
      this.#sql.exec("UPDATE server SET fence = ?", this.#reservedFenceMax);
    }
    return this.#fence;
  }

  /** An upper bound on the time at which all current waits end. */
  get waitsUntilMs(): number {
    return this.#waitsUntilMs;
  }

  recordWait(untilMs: number): void {
    if (untilMs <= this.#waitsUntilMs) return;
    this.#waitsUntilMs = untilMs + WAIT_MARGIN_MS;
    this.#sql.exec("UPDATE server SET waitsUntilMs = ?", this.#waitsUntilMs);
  }

  /** Records that no request is waiting. */
  clearWaits(): void {
    this.#waitsUntilMs = 0;
    this.#sql.exec("UPDATE server SET waitsUntilMs = 0");
  }

  /** Stores the queue position of a request whose wait has ended, so that the position also survives a restart. */
  savePosition({ lock, owner, request }: RequestRef, arrivedAtMs: number, nowMs: number): void {
    if (!this.#makeRoomForPosition(nowMs)) return;
    const upsert = "INSERT OR REPLACE INTO places VALUES (?, ?, ?, ?, ?)";
    this.#sql.exec(upsert, lock, owner, request, arrivedAtMs, nowMs);
    this.#positionCount += 1;
  }

  /** Returns when a request that was sent at `sentAtMs` first joined the queue, or null if it has no saved position. */
  findPosition({ lock, owner, request }: RequestRef, sentAtMs: number): number | null {
    const query =
      "SELECT arrivedAtMs, endedAtMs FROM places WHERE lock = ? AND owner = ? AND request = ?";
    const [row] = readRows<PositionRow>(this.#sql, query, lock, owner, request);
    return row !== undefined && sentAtMs < row.endedAtMs + QUEUE_POSITION_TTL_MS
      ? row.arrivedAtMs
      : null;
  }

  lease(lock: string): Lease | null {
    const cachedLease = this.#leaseCache.get(lock);
    if (cachedLease !== undefined) return cachedLease;
    const query = "SELECT json FROM leases WHERE lock = ?";
    const [row] = readRows<{ json: string }>(this.#sql, query, lock);
    const lease = row === undefined ? null : parseLease(row.json);
    this.#cacheLease(lock, lease);
    return lease;
  }

  /**
   * Returns the slots of a lock that may have a lease. The methods that read or save a lease take one of these slot
   * names as `lock`.
   */
  listSlots(lock: string): readonly string[] {
    const cached = this.#slotCache.get(lock, 0);
    if (cached !== undefined) return cached;
    const query = "SELECT lock FROM leases WHERE lock BETWEEN ? AND ?";
    const range = [slotName(lock, 1), `${slotName(lock, 9)}${NAME_UPPER_BOUND}`] as const;
    const extraSlots = readRows<{ lock: string }>(this.#sql, query, ...range);
    const slots = [lock, ...extraSlots.map((row) => row.lock)];
    this.#slotCache.set(lock, slots, 0);
    return slots;
  }

  /**
   * Returns the leases that have not ended, each with its slot. Scans all locks with the prefix, which is at most
   * `LOCKS_MAX`.
   */
  heldLeases(
    { prefix, after, limit }: LockPage,
    nowMs: number,
  ): readonly (readonly [string, Lease])[] {
    // SQLite seeks to only one lower bound, and would filter by the other.
    const query =
      "SELECT lock, json FROM leases WHERE lock >= max(?1, ?2) AND lock != ?1 AND lock < ?3 AND endsAtMs > ?4 ORDER BY lock LIMIT ?5";
    const bounds = [after, prefix, `${prefix}${NAME_UPPER_BOUND}`, nowMs, limit] as const;
    const rows = readRows<{ lock: string; json: string }>(this.#sql, query, ...bounds);
    return rows.map(({ lock, json }) => [lock, parseLease(json)]);
  }

  /** Stores the latest lease of a lock. The previous lease's request is remembered if its caller can retry it. */
  save(lock: string, lease: Lease, nowMs: number): void {
    const previousLease = this.lease(lock);
    if (previousLease === null && lock !== slotToLock(lock))
      this.#slotCache.delete(slotToLock(lock));
    if (previousLease === null) this.#lockCount.add();
    else if (previousLease.lease !== lease.lease) this.#recordEnd(lock, previousLease, nowMs);
    const upsert =
      "INSERT INTO leases VALUES (?, ?, ?) ON CONFLICT DO UPDATE SET endsAtMs = excluded.endsAtMs, json = excluded.json";
    this.#sql.exec(upsert, lock, lease.endsAtMs, JSON.stringify(lease));
    this.#cacheLease(lock, lease);
  }

  /** Returns why a lease has ended. This still works after another owner has acquired the lock. */
  getEndReason(lock: string, lease: string, nowMs: number): "hold_limit" | "not_held" {
    const reachedHoldLimit = this.isFinished(
      { lock: slotToLock(lock), ...holdLimitKey(lease) },
      nowMs,
    );
    return reachedHoldLimit ? "hold_limit" : getEndReason(this.lease(lock), lease);
  }

  isFinished({ lock, owner, request }: RequestRef, nowMs: number): boolean {
    const query = "SELECT endedAtMs FROM requests WHERE lock = ? AND owner = ? AND request = ?";
    const [row] = readRows<{ endedAtMs: number }>(this.#sql, query, lock, owner, request);
    return row !== undefined && row.endedAtMs + REQUEST_DEDUP_WINDOW_MS > nowMs;
  }

  /**
   * Returns the limit that prevents storing a lease for this request, or null if there is room. Deletes old leases and
   * requests if necessary.
   */
  checkCapacity(
    { lock, isRemembered, holders = 1 }: LeaseRef,
    nowMs: number,
  ): CapacityLimit | null {
    const mayAddLock = holders > 1 || this.lease(lock) === null;
    if (mayAddLock && this.#lockCount.isFull() && this.#pruneLeases(nowMs) === 0) {
      return "too_many_locks";
    }
    const hasNoRoom =
      this.#requestCount.isFull() && this.#pruneRequests(nowMs, CLEANUP_BATCH_SIZE) === 0;
    return isRemembered && hasNoRoom ? "too_many_finished_requests" : null;
  }

  /** Accepts a fencing token, unless the resource has seen a higher one. */
  check(resource: string, fence: number, nowMs: number): FenceCheckResult {
    return this.#resources.check(resource, fence, () => {
      const query =
        "SELECT MIN(json_extract(json, '$.fence')) AS lowest FROM leases WHERE endsAtMs > ?";
      const [row] = readRows<{ lowest: number | null }>(this.#sql, query, nowMs);
      return Math.min(
        row?.lowest ?? Number.POSITIVE_INFINITY,
        (this.#fence ?? 0) - PENDING_LEASES_MAX,
      );
    });
  }

  #cacheLease(lock: string, lease: Lease | null): void {
    this.#leaseCache.delete(lock);
    const oldest =
      this.#leaseCache.size < LEASE_CACHE_SIZE ? undefined : this.#leaseCache.keys().next().value;
    if (oldest !== undefined) this.#leaseCache.delete(oldest);
    this.#leaseCache.set(lock, lease);
  }

  /**
   * Before a lease's row is replaced or deleted, records that its request has finished and whether it reached its hold
   * limit. Its caller may still query both.
   */
  #recordEnd(lock: string, lease: Lease, nowMs: number): void {
    if (lease.isRemembered) this.#recordFinishedRequest(lock, lease, nowMs);
    const isAtHoldLimit = getEndReason(lease, lease.lease) === "hold_limit";
    if (isAtHoldLimit && !this.#requestCount.isFull()) {
      this.#recordFinishedRequest(lock, { ...lease, ...holdLimitKey(lease.lease) }, nowMs);
    }
  }

  #recordFinishedRequest(lock: string, { owner, request, endsAtMs }: Lease, nowMs: number): void {
    const endedAtMs = Math.min(endsAtMs, nowMs);
    if (endedAtMs + REQUEST_DEDUP_WINDOW_MS <= nowMs) return;
    if (Math.abs(nowMs - this.#requestsPrunedAtMs) >= CLEANUP_INTERVAL_MS) {
      this.#requestsPrunedAtMs = nowMs;
      this.#pruneRequests(nowMs, 2 * this.#requestsSincePrune + BACKLOG_STEP_SIZE);
    }
    this.#requestCount.add();
    this.#requestsSincePrune += 1;
    const insert = "INSERT OR REPLACE INTO requests VALUES (?, ?, ?, ?)";
    this.#sql.exec(insert, slotToLock(lock), owner, request, endedAtMs);
  }

  /** Deletes old queue positions if that is due, and returns whether another one fits. */
  #makeRoomForPosition(nowMs: number): boolean {
    if (Math.abs(nowMs - this.#positionsPrunedAtMs) > POSITION_RETENTION_MS) {
      const beforeMs = nowMs - POSITION_RETENTION_MS;
      const deleted = this.#deleteEnded("places", { beforeMs, limit: CLEANUP_BATCH_SIZE });
      // The cleanup stays due, so the next position continues it.
      if (deleted.length === CLEANUP_BATCH_SIZE) return true;
      this.#positionsPrunedAtMs = nowMs;
      const countQuery = "SELECT COUNT(*) AS count FROM places";
      this.#positionCount = readRows<{ count: number }>(this.#sql, countQuery)[0]?.count ?? 0;
    }
    return this.#positionCount < RESERVED_POSITIONS_MAX;
  }

  /** Returns the number of deleted requests. */
  #pruneRequests(nowMs: number, limit: number): number {
    this.#requestsSincePrune = 0;
    const beforeMs = nowMs - REQUEST_DEDUP_WINDOW_MS;
    return this.#requestCount.delete(() => this.#deleteEnded("requests", { beforeMs, limit }))
      .length;
  }

  /** Deletes one row at a time, because SQLite can scan the whole table for `(lock, owner, request) IN (…)`. */
  #deleteEnded(
    table: "requests" | "places",
    { beforeMs, limit }: { beforeMs: number; limit: number },
  ): RequestRef[] {
    const query = `SELECT lock, owner, request FROM ${table} WHERE endedAtMs < ? LIMIT ?`;
    const ended = readRows<RequestRef>(this.#sql, query, beforeMs, limit);
    const statement = `DELETE FROM ${table} WHERE lock = ? AND owner = ? AND request = ?`;
    for (const { lock, owner, request } of ended) this.#sql.exec(statement, lock, owner, request);
    return ended;
  }

  /** Returns the number of deleted leases. */
  #pruneLeases(nowMs: number): number {
    if (Math.abs(nowMs - this.#leasesPrunedAtMs) < CLEANUP_INTERVAL_MS) return 0;
    const oldLeasesQuery = "SELECT lock FROM leases WHERE endsAtMs < ? LIMIT ?";
    const query = `DELETE FROM leases WHERE lock IN (${oldLeasesQuery}) RETURNING lock, json`;
    const bounds = [nowMs - ENDED_LEASE_RETENTION_MS, CLEANUP_BATCH_SIZE] as const;
    const deleted = this.#lockCount.delete(() =>
      readRows<{ lock: string; json: string }>(this.#sql, query, ...bounds),
    );
    for (const { lock, json } of deleted) {
      this.#leaseCache.delete(lock);
      this.#recordEnd(lock, parseLease(json), nowMs);
    }
    if (deleted.length < CLEANUP_BATCH_SIZE) this.#leasesPrunedAtMs = nowMs;
    return deleted.length;
  }
}
