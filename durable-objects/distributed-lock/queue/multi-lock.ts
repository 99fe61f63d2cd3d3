/**
 * @module
 * Handles requests for several locks, which acquire either all locks under one lease or none.
 *
 * A request waits in one lock's queue at a time, and never waits while it holds other locks on the nodes. Locks that
 * become free in the meantime are reserved only in memory, according to these rules:
 *
 * 1. A request keeps no reservations until each of its locks has been available at least once. The missing lock may be
 *    held for hours, and reservations would block the other locks for just as long.
 * 2. After that, the request reserves each lock when its turn comes, until it has all of them. It therefore cannot
 *    starve, however contended the locks are.
 * 3. Reservations never cause a deadlock. The wait-for graph treats a reserved lock as held. A request that would close
 *    a cycle releases its own reservations and starts over. If it has none, all other reservations are revoked.
 */

import type { LeaseStore } from "../lease-store.ts";
import {
  type AcquireOutcome,
  type AcquireRequest,
  type OutcomeWithCost,
  requestKey,
  toGrant,
  Waiter,
} from "./lock-queue.ts";
import type { LockScheduler, LockSchedulerDeps } from "./lock-scheduler.ts";

/**
 * Limit on how often a request may queue for one of its locks. A 30 s wait needs less than a tenth of this, even while
 * polling the nodes.
 */
const QUEUE_ATTEMPTS_MAX = 10_000;

const CALLER_DISCONNECTED = { kind: "left" } as const;

interface PendingRequest {
  readonly params: AcquireRequest;
  readonly startedAtMs: number;
  /** Holds the calls that await the result. This waiter is never in a queue itself. */
  readonly callers: Waiter;
  readonly reserved: Map<string, Waiter>;
  /** The locks that have been available to this request at least once. */
  readonly seen: Set<string>;
  /** The lock in whose queue the request is currently waiting. */
  waitsFor: string | null;
}

export class MultiLock {
  readonly #deps: LockSchedulerDeps;
  readonly #leases: LeaseStore;
  readonly #scheduler: LockScheduler;
  readonly #pending = new Map<string, PendingRequest>();

  constructor(deps: LockSchedulerDeps, leases: LeaseStore, scheduler: LockScheduler) {
    this.#deps = deps;
    this.#leases = leases;
    this.#scheduler = scheduler;
  }

  /** Resolves when all locks are granted or the wait is over. */
  join(params: AcquireRequest): Promise<OutcomeWithCost> {
    const existing = this.#pending.get(requestKey(params));
    if (existing !== undefined) return existing.callers.addCall(params.call);
    const startedAtMs = this.#deps.clock() - params.waitedMs;
    const callers = new Waiter(params, startedAtMs);
    const pending = { params, startedAtMs, callers, waitsFor: null };
    const result = callers.addCall(params.call);
    void this.#runRequest({ ...pending, reserved: new Map(), seen: new Set() });
    return result;
  }

  /** Removes a call whose caller has disconnected. */
  leave(ref: Pick<AcquireRequest, "owner" | "request" | "call">): void {
    const pending = this.#pending.get(requestKey(ref));
    pending?.callers.leave(ref.call);
    if (!pending?.callers.isAbandoned || pending.waitsFor === null) return;
    const { owner, request } = ref;
    this.#scheduler.leave({ lock: pending.waitsFor, owner, request, call: request });
  }

  async #runRequest(pending: PendingRequest): Promise<void> {
    const { params, callers } = pending;
    this.#pending.set(requestKey(params), pending);
    const cleanUp = () => {
      this.#pending.delete(requestKey(params));
      this.#endReservations(pending);
    };
    try {
      const result = await this.#acquireAll(pending);
      cleanUp();
      callers.resolve(result);
    } catch (error) {
      cleanUp();
      callers.fail(error);
    }
  }

  async #acquireAll(pending: PendingRequest): Promise<AcquireOutcome> {
    const { callers, seen, reserved } = pending;
    const { locks = [], isRemembered } = pending.params;
    const { rows, clock } = this.#deps;
    for (const lock of locks) {
      const limit = rows.checkCapacity({ lock, isRemembered }, clock());
      if (limit !== null) return { kind: limit };
    }
    for (let turns = 0; turns < QUEUE_ATTEMPTS_MAX; turns += 1) {
      if (callers.isAbandoned) return CALLER_DISCONNECTED;
      let missing = locks.filter((lock) => !this.#reserve(pending, lock));
      if (missing.length === 0) {
        const acquisition = await this.#acquireOnNodes(pending);
        if (typeof acquisition !== "string") return acquisition;
        missing = [acquisition];
      }
      const neverAvailableLock = missing.find((lock) => !seen.has(lock));
      if (neverAvailableLock !== undefined) this.#endReservations(pending);
      const result = await this.#wait(pending, neverAvailableLock ?? missing[0] ?? "");
      if (result?.kind === "deadlock" && reserved.size > 0) {
        this.#endReservations(pending);
        seen.clear();
      } else if (result !== null) {
        if (result.kind === "held" || result.kind === "left") this.#savePositions(pending);
        return result;
      }
    }
    throw new Error(
      "A request for several locks ran out of attempts without holding all of them at once. Retry it, and report this as a bug in edge-kv-patterns.",
    );
  }

  /** Reserves the lock if possible, and returns whether the request now has a reservation for it. */
  #reserve(pending: PendingRequest, lock: string): boolean {
    const existing = pending.reserved.get(lock);
    if (existing !== undefined && this.#scheduler.hasReserved(existing)) return true;
    const waiter = this.#scheduler.reserve(this.#requestFor(pending, lock));
    this.#recordReservation(pending, lock, waiter);
    return waiter !== null;
  }

  #recordReservation(
    { reserved, seen }: PendingRequest,
    lock: string,
    waiter: Waiter | null,
  ): void {
    if (waiter === null) reserved.delete(lock);
    else {
      reserved.set(lock, waiter);
      seen.add(lock);
    }
  }

  /** Waits in one lock's queue. Returns null once that lock is reserved. */
  async #wait(pending: PendingRequest, lock: string): Promise<AcquireOutcome | null> {
    pending.waitsFor = lock;
    pending.callers.hasWaited = true;
    const result = await new Promise<OutcomeWithCost | null>((resolve, reject) => {
      const onTurn = (waiter: Waiter) => {
        this.#recordReservation(pending, lock, waiter);
        resolve(null);
      };
      Promise.resolve(this.#scheduler.join(this.#requestFor(pending, lock), onTurn)).then(
        resolve,
        reject,
      );
    });
    pending.waitsFor = null;
    return result?.kind === "held" ? { ...result, lock } : result;
  }

  /** Acquires all the reserved locks on the nodes. If the nodes do not grant one of them, returns that lock's name. */
  async #acquireOnNodes(pending: PendingRequest): Promise<AcquireOutcome | string> {
    const { params, callers, reserved, seen } = pending;
    for (const waiter of reserved.values()) waiter.isReserved = false;
    const acquisition = await this.#leases.acquire(params, () => callers.onlyCall);
    const { decision, lease, lock } = acquisition;
    callers.trips += acquisition.trips;
    if (lease === null) {
      if (decision.kind === "too_few_nodes" && decision.refusal !== undefined) return decision;
      const failedReservation = reserved.get(lock);
      if (failedReservation !== undefined)
        this.#scheduler.endReservation(failedReservation, decision);
      seen.delete(lock);
      return lock;
    }
    for (const waiter of reserved.values()) this.#scheduler.endReservation(waiter, decision);
    if (!callers.isAbandoned) return toGrant(lease, this.#deps.clock());
    this.#scheduler.end(lock, lease, null);
    return CALLER_DISCONNECTED;
  }

  #endReservations({ reserved }: PendingRequest): void {
    for (const waiter of reserved.values()) this.#scheduler.endReservation(waiter);
    reserved.clear();
  }

  /** Saves the request's position in the queue of every lock, so that a retry keeps its priority for all of them. */
  #savePositions({ params, startedAtMs }: PendingRequest): void {
    const { rows, clock } = this.#deps;
    const { locks = [], owner, request } = params;
    if (!params.isRemembered || params.waitMs === 0) return;
    for (const lock of locks) {
      const requestRef = { lock, owner, request };
      const formerArrivalMs = rows.findPosition(requestRef, startedAtMs) ?? startedAtMs;
      rows.savePosition(requestRef, Math.min(formerArrivalMs, startedAtMs), clock());
    }
  }

  /** Derives the request for one of the locks. */
  #requestFor({ params, startedAtMs }: PendingRequest, lock: string): AcquireRequest {
    const { locks: _, ...rest } = params;
    const waitedMs = Math.max(0, this.#deps.clock() - startedAtMs);
    return { ...rest, lock, call: params.request, waitedMs };
  }
}
