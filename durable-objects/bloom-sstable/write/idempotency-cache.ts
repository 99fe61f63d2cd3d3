/**
 * @module
 * Holds the operation ids and results of a store's recent writes in memory, to deduplicate retries.
 *
 * Invariants:
 * 1. A write that had expired before another arrived comes before it, and is evicted first. So while it remains, the
 *    other does too.
 * 2. This survives a restart, although the stored rows are in no reliable order, and may still hold an evicted write
 *    after a newer one is gone. The newer one was evicted for `CALLER_OPS_MAX` others, which all expire later than the
 *    older one. Loading sorts by expiry, and so evicts the older one again.
 */
import {
  conditionSuffix,
  isNoLongerInFlight,
  isReplay,
  type KnownOp,
  sinceExpiryMs,
} from "../../../shared/protocols/records/write-conditions.ts";
import type { Op, Retention } from "../../../shared/protocols/records/write-types.ts";
import { OP_BYTES, sizeOfOp } from "../rows/idempotency-rows.ts";
import type { MemoryAccount, MemoryHolder } from "./isolate-memory.ts";

/** The store rejects new writes while the cache holds this many results, or fewer large ones of the same total size. */
export const OPS_MAX = 60_000;
/** Limit on the writes that are retained only for callers' own retries. Beyond it, the oldest are evicted. */
export const CALLER_OPS_MAX = 20_000;
/** Loading evicts after this many results, which bounds its memory. */
const UNSORTED_OPS_MAX = 20_000;

/** Format 22 also stored an increment's idempotency record as a result. Only the record counts, because a restore may remove it. */
const isCopyOfRecord = ({ nonce }: KnownOp) => nonce === "copy";

export class IdempotencyCache implements MemoryHolder {
  readonly #account: MemoryAccount;
  /**
   * Writes with a Worker-generated ID, and writes with a caller's Idempotency-Key, which are retained longer. Both maps
   * are ordered from oldest to newest.
   */
  readonly #workerOps = new Map<string, KnownOp>();
  readonly #callerOps = new Map<string, KnownOp>();
  #sizeBytes = 0;

  constructor(account: MemoryAccount) {
    this.#account = account;
    account.addHolder(this);
  }

  isFull(): boolean {
    return this.#sizeBytes >= OPS_MAX * OP_BYTES;
  }

  /** Fills an empty cache from stored groups of results, which may be out of order and contain duplicates. */
  load(groups: Iterable<readonly KnownOp[]>, nowMs: number): void {
    let unsorted = 0;
    for (const ops of groups) {
      for (const op of ops) if (!isCopyOfRecord(op)) this.add(op);
      unsorted += ops.length;
      if (unsorted < UNSORTED_OPS_MAX) continue;
      this.#sortAndRelease(nowMs);
      unsorted = 0;
    }
    this.#sortAndRelease(nowMs);
  }

  retention(nowMs: number): Retention {
    if (this.#callerOps.size < CALLER_OPS_MAX) return { mayHaveForgotten: false };
    const [oldest] = this.#callerOps.values();
    return { mayHaveForgotten: true, remembersMs: oldest ? sinceExpiryMs(oldest, nowMs) : 0 };
  }

  /** Returns the cached result that applies to `op`, if any. */
  get(op: Op): KnownOp | undefined {
    const byId = this.#workerOps.get(op.id) ?? this.#callerOps.get(op.id);
    return byId && isReplay(byId, op) ? byId : this.#callerOps.get(rejectionKey(op));
  }

  add(op: KnownOp): void {
    const ops = op.body === "" ? this.#workerOps : this.#callerOps;
    const name = op.effect === "refused" ? rejectionKey(op) : op.id;
    const replaced = ops.get(name);
    this.#track(sizeOfOp(op) - (replaced ? sizeOfOp(replaced) : 0));
    ops.delete(name);
    ops.set(name, op);
  }

  all(): readonly KnownOp[] {
    return [...this.#workerOps.values(), ...this.#callerOps.values()];
  }

  /** Evicts writes that can no longer be retried. */
  release(nowMs: number): void {
    this.#evict(this.#workerOps, ({ untilMs }) => untilMs < nowMs);
    this.#evict(this.#callerOps, (op) => {
      return (
        op.untilMs < nowMs ||
        (this.#callerOps.size > CALLER_OPS_MAX && isNoLongerInFlight(op, nowMs))
      );
    });
  }

  #track(bytes: number): void {
    this.#sizeBytes += bytes;
    this.#account.add(bytes);
  }

  #sortAndRelease(nowMs: number): void {
    const sorted = [...this.#callerOps].sort(([, a], [, b]) => a.untilMs - b.untilMs);
    this.#callerOps.clear();
    for (const [name, op] of sorted) this.#callerOps.set(name, op);
    this.release(nowMs);
  }

  #evict(ops: Map<string, KnownOp>, isEvictable: (op: KnownOp) => boolean): void {
    // When full, scan all entries: a write from a Worker whose clock is ahead expires late, and may be followed by many
    // expired writes.
    const scansAll = this.isFull();
    for (const [name, op] of ops) {
      if (isEvictable(op)) {
        ops.delete(name);
        this.#track(-sizeOfOp(op));
      } else if (!scansAll) break;
    }
  }
}

/** Rejections are keyed by ID and condition, because a caller may reuse an ID with a different condition. */
function rejectionKey({ id, nonce }: Op): string {
  return `${id}${conditionSuffix(nonce)}`;
}
