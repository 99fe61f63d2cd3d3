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

/** With so many remembered writes a store rejects new ones. */
export const OPS_MAX = 60_000;
/** With so many writes that only their callers could send again, the oldest of them are forgotten. */
export const REPEATS_MAX = 20_000;
const OP_BYTES = 320;

export class IdempotencyCache implements Holder {
  readonly #account: Account;
  /**
   * Writes with an id of the Worker, and those with an Idempotency-Key, which are remembered for longer. The oldest
   * come first.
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

  /** Whether a write of the last minute may have been forgotten to make room. */
  mayHaveForgotten(): boolean {
    return this.#ofCallers.size >= REPEATS_MAX;
  }

  /** The remembered write with the answer to this one. */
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

  /** Forgets writes that cannot arrive any more. */
  release(nowMs: number): void {
    this.#forget(this.#ofWorkers, ({ untilMs }) => untilMs < nowMs);
    this.#forget(this.#ofCallers, (op) => {
      return op.untilMs < nowMs || (this.#ofCallers.size > REPEATS_MAX && isPastFlight(op, nowMs));
    });
  }

  #forget(ops: Map<string, KnownOp>, isPast: (op: KnownOp) => boolean): void {
    // A write from a Worker whose clock is ahead expires late, and many expired ones may come after it.
    const looksAtAll = this.isFull();
    for (const [name, op] of ops) {
      if (isPast(op)) {
        ops.delete(name);
        this.#account.add(-OP_BYTES);
      } else if (!looksAtAll) break;
    }
  }
}

/** A caller may have one refusal for each condition. */
function nameOfRefusal({ id, nonce }: Op): string {
  return `${id}${conditionIn(nonce)}`;
}
