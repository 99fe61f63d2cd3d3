/**
 * @module
 * Holds the operation ids and results of a store's recent writes in memory, to deduplicate retries.
 */
import {
  conditionIn,
  isPastFlight,
  isReplay,
  type KnownOp,
} from "../../../shared/protocols/records/write-conditions.ts";
import type { Op } from "../../../shared/protocols/records/write-types.ts";
import type { Account, Holder } from "./isolate-memory.ts";

/** The store rejects new writes while it remembers this many. */
export const OPS_MAX = 60_000;
/** Limit on the writes that are retained only for callers' own retries. Beyond it, the oldest are evicted. */
export const REPEATS_MAX = 20_000;
const OP_BYTES = 320;

export class IdempotencyCache implements Holder {
  readonly #account: Account;
  /**
   * Writes with a Worker-generated ID, and writes with a caller's Idempotency-Key, which are retained longer. Both maps
   * are ordered from oldest to newest.
   */
  readonly #ofWorkers = new Map<string, KnownOp>();
  readonly #ofCallers = new Map<string, KnownOp>();

  constructor(account: Account) {
    this.#account = account;
    account.addHolder(this);
  }

  isFull(): boolean {
    return this.#ofWorkers.size + this.#ofCallers.size >= OPS_MAX;
  }

  /** Whether a write from the last minute may have been evicted to make room. */
  mayHaveForgotten(): boolean {
    return this.#ofCallers.size >= REPEATS_MAX;
  }

  /** Returns the remembered write whose result applies to `op`, if any. */
  get(op: Op): KnownOp | undefined {
    const byId = this.#ofWorkers.get(op.id) ?? this.#ofCallers.get(op.id);
    if (byId !== undefined && isReplay(byId, op)) return byId;
    return this.#ofCallers.get(nameOfRefusal(op));
  }

  add(op: KnownOp): void {
    const ops = op.body === "" ? this.#ofWorkers : this.#ofCallers;
    const name = op.effect === "refused" ? nameOfRefusal(op) : op.id;
    if (!ops.delete(name)) this.#account.add(OP_BYTES);
    ops.set(name, op);
  }

  all(): readonly KnownOp[] {
    return [...this.#ofWorkers.values(), ...this.#ofCallers.values()];
  }

  /** Evicts writes that can no longer be retried. */
  release(nowMs: number): void {
    this.#forget(this.#ofWorkers, ({ untilMs }) => untilMs < nowMs);
    this.#forget(this.#ofCallers, (op) => {
      return op.untilMs < nowMs || (this.#ofCallers.size > REPEATS_MAX && isPastFlight(op, nowMs));
    });
  }

  #forget(ops: Map<string, KnownOp>, isPast: (op: KnownOp) => boolean): void {
    // When full, scan all entries: a write from a Worker whose clock is ahead expires late, and may be followed by many
    // expired writes.
    const looksAtAll = this.isFull();
    for (const [name, op] of ops) {
      if (isPast(op)) {
        ops.delete(name);
        this.#account.add(-OP_BYTES);
      } else if (!looksAtAll) break;
    }
  }
}

/** Rejections are keyed by ID and condition, because a caller may reuse an ID with a different condition. */
function nameOfRefusal({ id, nonce }: Op): string {
  return `${id}${conditionIn(nonce)}`;
}
