/**
 * @module
 * Finds the result of an earlier attempt of a write: in memory for a minute, or in a row for a day.
 */
import { evaluateWrite, type KnownOp } from "../../../shared/protocols/records/write-conditions.ts";
import type { Op, RecordWritten } from "../../../shared/protocols/records/write-types.ts";
import { Corrupt } from "../corruption.ts";
import type { StoreRows } from "../rows/store-rows.ts";
import type { StoreIncrement, StoreWrite, StoreWritten } from "../write-types.ts";
import { IdempotencyCache } from "./idempotency-cache.ts";
import type { MemoryAccount } from "./isolate-memory.ts";

/** `retry` means that a flush has outdated the write's lookup. */
export type CommitResult = StoreWritten | { readonly kind: "retry" } | Corrupt;

export class RecordedResults {
  readonly #rows: StoreRows;
  readonly #account: MemoryAccount;
  readonly #clock: () => number;
  #loadedCache: IdempotencyCache | null = null;

  constructor(deps: {
    readonly rows: StoreRows;
    readonly account: MemoryAccount;
    readonly clock: () => number;
  }) {
    this.#rows = deps.rows;
    this.#account = deps.account;
    this.#clock = deps.clock;
  }

  /** Loaded on first use, because reads do not need it. */
  get cache(): IdempotencyCache {
    if (this.#loadedCache !== null) return this.#loadedCache;
    const cache = new IdempotencyCache(this.#account);
    const nowMs = this.#clock();
    cache.load(this.#rows.known(nowMs), nowMs);
    this.#loadedCache = cache;
    return cache;
  }

  /**
   * Returns the stored result of a retried write, regardless of later changes to its key. Returns null for a new write.
   *
   * @throws Corrupt if that result is damaged
   */
  findReplay(write: StoreWrite | StoreIncrement): RecordWritten | null {
    const recordedOp = this.findWriteResult(write, this.#clock());
    if (recordedOp instanceof Corrupt) throw recordedOp;
    if (recordedOp === null) return null;
    const decision = evaluateWrite({ version: null, ops: [recordedOp] }, write, this.#clock());
    return decision.kind === "answered" ? this.withRetention(decision.written) : null;
  }

  /** Tells a rejected write whether an earlier attempt may have been applied and then evicted. */
  withRetention<Result extends CommitResult>(committed: Result): Result {
    if (committed instanceof Corrupt || committed.kind !== "refused") return committed;
    return { ...committed, ...this.cache.retention(this.#clock()) };
  }

  hasSeenBatch(op: Op): boolean {
    return this.findLastingResult(op, this.#clock()) !== null;
  }

  findWriteResult(write: StoreWrite | StoreIncrement, nowMs: number): KnownOp | Corrupt | null {
    if ("by" in write && write.isLasting) return this.findLastingResult(write.op, nowMs);
    return this.cache.get(write.op) ?? null;
  }

  findLastingResult(op: Op, nowMs: number): KnownOp | Corrupt | null {
    // Check the applied writes first, so that a rejection under the same Idempotency-Key cannot hide one.
    return (
      (op.body === "" ? null : this.#rows.ops.batch(op.id, nowMs)) ?? this.cache.get(op) ?? null
    );
  }

  /** Returns all writes that may still be retried, except batches that are retained for a day. */
  remembered(): readonly KnownOp[] {
    this.cache.release(this.#clock());
    return this.cache.all();
  }
}
