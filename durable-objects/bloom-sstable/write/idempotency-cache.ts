/**
 * @module
 * Holds the operation ids and results of a store's recent writes in memory, to deduplicate retries.
 */
import {
  conditionSuffix,
  isNoLongerInFlight,
  isReplay,
  type KnownOp,
} from "../../../shared/protocols/records/write-conditions.ts";
import type { Op } from "../../../shared/protocols/records/write-types.ts";
import type { MemoryAccount, MemoryHolder } from "./isolate-memory.ts";

/** The store rejects new writes while the cache holds this many results. */
export const OPS_MAX = 60_000;
/** Limit on the writes that are retained only for callers' own retries. Beyond it, the oldest are evicted. */
export const CALLER_OPS_MAX = 20_000;
const OP_BYTES = 320;

export class IdempotencyCache implements MemoryHolder {
  readonly #account: MemoryAccount;
  /**
   * Writes with a Worker-generated ID, and writes with a caller's Idempotency-Key, which are retained longer. Both maps
   * are ordered from oldest to newest.
   */
  readonly #workerOps = new Map<string, KnownOp>();
  readonly #callerOps = new Map<string, KnownOp>();

  constructor(account: MemoryAccount) {
    this.#account = account;
    account.addHolder(this);
  }

  isFull(): boolean {
    return this.#workerOps.size + this.#callerOps.size >= OPS_MAX;
  }

  /** Whether a write from the last minute may have been evicted to make room. */
  mayHaveForgotten(): boolean {
    return this.#callerOps.size >= CALLER_OPS_MAX;
  }

  /** Returns the cached result that applies to `op`, if any. */
  get(op: Op): KnownOp | undefined {
    const byId = this.#workerOps.get(op.id) ?? this.#callerOps.get(op.id);
    if (byId !== undefined && isReplay(byId, op)) return byId;
    return this.#callerOps.get(rejectionKey(op));
  }

  add(op: KnownOp): void {
    const ops = op.body === "" ? this.#workerOps : this.#callerOps;
    const name = op.effect === "refused" ? rejectionKey(op) : op.id;
    if (!ops.delete(name)) this.#account.add(OP_BYTES);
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

  #evict(ops: Map<string, KnownOp>, isEvictable: (op: KnownOp) => boolean): void {
    // When full, scan all entries: a write from a Worker whose clock is ahead expires late, and may be followed by many
    // expired writes.
    const scansAll = this.isFull();
    for (const [name, op] of ops) {
      if (isEvictable(op)) {
        ops.delete(name);
        this.#account.add(-OP_BYTES);
      } else if (!scansAll) break;
    }
  }
}

/** Rejections are keyed by ID and condition, because a caller may reuse an ID with a different condition. */
function rejectionKey({ id, nonce }: Op): string {
  return `${id}${conditionSuffix(nonce)}`;
}
