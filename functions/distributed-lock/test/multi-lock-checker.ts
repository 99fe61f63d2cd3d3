/**
 * @module
 * Observes multi-lock requests from inside the Durable Object, to check that a rejected request holds none of its
 * locks. Callers cannot observe that.
 */
import { parseLease } from "../../../durable-objects/distributed-lock/lease.ts";
import { readRows, type Sql } from "../../../durable-objects/sql.ts";
import type { Clock } from "../../../shared/kernel/time.ts";
import type { LockServerStub } from "../lock-calls.ts";
import type { Held, InvariantChecker } from "./invariant-checker.ts";

export class MultiLockChecker {
  readonly #sql: Sql;
  readonly #clock: Clock;
  readonly #checker: InvariantChecker;
  /** The owners of pending requests. */
  readonly #open = new Map<string, string>();

  /** @param clock the Durable Object's clock */
  constructor(sql: Sql, clock: Clock, checker: InvariantChecker) {
    this.#sql = sql;
    this.#clock = clock;
    this.#checker = checker;
  }

  readonly acquireAll =
    (stub: LockServerStub): LockServerStub["acquire"] =>
    async (of, sent) => {
      const { request, owner, locks = [] } = sent;
      this.#open.set(request, owner);
      const result = await stub.acquire(of, sent);
      this.#open.delete(request);
      const { kind } = result;
      if (kind === "granted") {
        for (const lock of locks) this.#checker.granted(owner, lock, result);
      } else if (kind !== "left") {
        for (const { lock } of this.#heldBy(new Map([[request, owner]]))) {
          this.#checker.violations.push(`partial: ${owner} has ${lock} after the answer "${kind}"`);
        }
      }
      return result;
    };

  /** The locks held by requests that are still waiting for other locks. */
  partial(): readonly Held[] {
    return this.#heldBy(this.#open);
  }

  #heldBy(owners: ReadonlyMap<string, string>): readonly Held[] {
    // The table does not exist before the first request.
    if (owners.size === 0) return [];
    const rows = readRows<{ lock: string; json: string }>(this.#sql, "SELECT * FROM leases");
    return rows.flatMap(({ lock, json }) => {
      const { request, state, endsAtMs } = parseLease(json);
      const holder = owners.get(request);
      const isHeld = state === "held" && endsAtMs > this.#clock();
      return isHeld && holder !== undefined ? [{ lock, holder }] : [];
    });
  }
}
