/**
 * @module
 * Queues the waiters for the locks of a space and decides who is next.
 *
 * Invariants:
 * 1. At most one lease of a lock is being acquired at a time, and only if it may share the lock (`semaphore-slots.ts`)
 *    with all leases that are held or in their lock delay.
 * 2. Everything that may free a lock calls `advance`, so that every waiter is served in its turn or gets a response.
 * 3. Waiters exist only in memory. After a restart, the callers retry and report how long they have waited. No lock is
 *    granted until they have had time to do so, so that later arrivals are not served first. The storage records
 *    whether any request was waiting, so a space without waiters resumes immediately. A request that finds its lock free
 *    does not count as waiting, which avoids a storage write for uncontended locks. If a restart interrupts its grant,
 *    a later arrival may be served first.
 * 4. Waiting costs no request to a node. The first waiter polls the nodes only when another Redlock client holds the
 *    lock.
 * 5. Queue positions are persisted when a wait ends, so a request that is retried soon afterwards gets its position
 *    back.
 *
 * Long because granting, timeouts and cancellation change the same queues, and must all keep these invariants.
 */

import { exponentialDelayMs } from "../../../shared/kernel/backoff.ts";
import type { Random, Timer } from "../../../shared/kernel/time.ts";
import { WAITERS_MAX } from "../../../shared/protocols/distributed-lock/limits.ts";
import { type Lease, leaseLocks, remainingLeaseMs, unavailableForMs } from "../lease.ts";
import type { LeaseStore, LeaseStoreDeps } from "../lease-store.ts";
import { NODE_RETRY_TIMEOUT_MS } from "../lock-node.ts";
import type { VoteOutcome } from "../majority-vote.ts";
import { mayShare, slotToLock } from "../semaphore-slots.ts";
import type { CycleLink } from "./deadlock-detector.ts";
import {
  type AcquireRequest,
  type CallRef,
  type LockQueue,
  type OnTurn,
  type OutcomeWithCost,
  toGrant,
  Waiter,
} from "./lock-queue.ts";
import { LockQueues, type WaitEdge } from "./lock-queues.ts";
import { HOLD_BACK_MS, ReservedPositions } from "./reserved-positions.ts";
import { RetryAfter } from "./retry-after.ts";

/** After a restart, waiting callers retry within this time. */
const RECOVERY_MS = 250;
/** How long all queues must be empty before that is persisted. Intermittent contention then costs few writes. */
const IDLE_MS = 1_000;
/** Bounds of the backoff between retries after the nodes did not grant a lock. */
const PROBE_MS_MIN = 50;
const PROBE_MS_MAX = 1_000;

export interface LockSchedulerDeps extends LeaseStoreDeps {
  readonly random: Random;
}

export class LockScheduler {
  readonly #deps: LockSchedulerDeps;
  readonly #leases: LeaseStore;
  readonly #retryAfter: RetryAfter;
  readonly #queues: LockQueues;
  readonly #reservedPositions = new ReservedPositions();
  /** True shortly after a restart, while earlier waiters may not have retried yet. */
  #isRecovering: boolean;
  #idleTimer: Timer | null = null;

  constructor(deps: LockSchedulerDeps, leases: LeaseStore) {
    this.#deps = deps;
    this.#leases = leases;
    this.#retryAfter = new RetryAfter(deps.random);
    this.#queues = new LockQueues(
      deps.after,
      (lock) => this.#getHolders(lock),
      (waiter) => this.#hasRoom(waiter),
    );
    this.#isRecovering = deps.rows.waitsUntilMs > deps.clock();
    if (!this.#isRecovering) return;
    deps.after(RECOVERY_MS, () => {
      this.#isRecovering = false;
      for (const lock of this.#queues.locks()) this.advance(lock);
    });
  }

  of(lock: string): LockQueue | undefined {
    return this.#queues.of(lock);
  }

  edges(): readonly WaitEdge[] {
    return this.#queues.edges();
  }

  /**
   * Queues a request, and resolves when the lock is granted or the wait is over.
   *
   * @param onTurn if given, called when the request's turn comes. The lock is then reserved instead of granted
   */
  join(
    params: AcquireRequest,
    onTurn: OnTurn | null = null,
  ): OutcomeWithCost | Promise<OutcomeWithCost> {
    const { lock, call } = params;
    const nowMs = this.#deps.clock();
    const existing = this.#queues.of(lock)?.find(params);
    if (existing !== undefined) {
      this.#queues.moveUp(existing, nowMs - params.waitedMs);
      return existing.addCall(call);
    }
    const limit = this.#deps.rows.checkCapacity(params, nowMs);
    if (limit !== null) return { kind: limit, trips: 0 };
    if (params.waitMs > 0 && this.#queues.waiting >= WAITERS_MAX) {
      return { kind: "too_many_waiters", trips: 0 };
    }
    const waiter = this.#createWaiter(params, nowMs, onTurn);
    const cycle = this.#enqueue(waiter, nowMs);
    if (cycle !== null) {
      waiter.timer.cancel();
      this.advance(lock);
      return { kind: "deadlock", cycle, trips: 0 };
    }
    if (this.#reservedPositions.cancelReservation(params)) this.#queues.open(lock).isKept = false;
    const result = waiter.addCall(call);
    if (waiter.isOver) this.#endWait(waiter);
    else {
      this.advance(lock);
      waiter.hasWaited = this.#queues.of(lock)?.taking !== waiter;
      if (waiter.hasWaited) this.#recordWait(waiter);
    }
    return result;
  }

  /** Removes a call whose caller has disconnected. */
  leave(ref: CallRef): void {
    const waiter = this.#queues.of(ref.lock)?.find(ref);
    waiter?.leave(ref.call);
    if (!waiter?.isAbandoned || this.#queues.remove(waiter) === null) return;
    waiter.timer.cancel();
    this.#savePosition(waiter, this.#deps.clock());
    this.advance(ref.lock);
  }

  /** Ends a lease, and serves the next waiter of each of its locks. */
  end(slot: string, lease: Lease, endedBy: string | null): void {
    this.#leases.end(slot, lease, endedBy);
    const slots = leaseLocks(slot, lease);
    for (const item of slots) this.advance(slotToLock(item));
    for (const item of slots) void this.#leases.clean(item, lease.fence);
  }

  /** Reserves a lock that is free and has no waiters. Otherwise returns null, and the caller must `join` the queue. */
  reserve(params: AcquireRequest): Waiter | null {
    const { lock, waitedMs } = params;
    const nowMs = this.#deps.clock();
    const waiter = new Waiter(params, nowMs - waitedMs);
    const unavailableMs = this.#unavailableForMs(params, nowMs);
    const isWaitedFor = this.#isRecovering || this.#queues.of(lock) !== undefined;
    if (isWaitedFor || unavailableMs + this.#reservedPositions.keepForMs(waiter, nowMs) > 0)
      return null;
    waiter.isReserved = true;
    this.#queues.open(lock).taking = waiter;
    return waiter;
  }

  /** Whether the waiter still has its reservation. A reservation is revoked if it would cause a deadlock. */
  hasReserved(waiter: Waiter): boolean {
    return this.#queues.of(waiter.lock)?.taking === waiter;
  }

  /**
   * Ends a reservation, if it still exists.
   *
   * @param outcome the nodes' vote, if the request tried to acquire the lock
   */
  endReservation(waiter: Waiter, outcome: VoteOutcome | null = null): void {
    const { lock, owner } = waiter;
    const queue = this.#queues.of(lock);
    if (queue?.taking !== waiter) return;
    queue.taking = null;
    if (outcome?.kind === "done") this.#recordGrant(queue, owner, lock);
    if (outcome !== null && outcome.kind !== "done")
      this.#backOffAfterFailure(queue, lock, outcome);
    else this.advance(lock);
  }

  /** Retries immediately, because another Redlock client's lock may have been removed. */
  tryAgain(lock: string): void {
    const queue = this.#queues.of(lock);
    if (queue !== undefined) queue.obstacle = null;
    this.advance(lock);
  }

  /**
   * Serves the first waiter if the lock is free. Otherwise, schedules another check for when the lock may become free.
   */
  advance(lock: string): void {
    const queue = this.#queues.of(lock);
    if (queue === undefined || queue.taking !== null) return;
    const first = queue.waiters[0];
    if (first === undefined) {
      this.#queues.close(lock);
      this.#scheduleIdleCheck();
      return;
    }
    if (this.#isRecovering || queue.obstacle?.isFresh) return;
    const nowMs = this.#deps.clock();
    const unavailableMs = this.#unavailableForMs(first.params, nowMs);
    const holdBackMs =
      unavailableMs > 0 ? 0 : this.#reservedPositions.keepFree(queue, first, nowMs);
    if (unavailableMs + holdBackMs > 0) {
      queue.wakeIn(unavailableMs + holdBackMs, () => this.advance(lock));
      return;
    }
    queue.sleep();
    this.#queues.remove(first);
    queue.taking = first;
    if (first.onTurn !== null) {
      first.timer.cancel();
      first.isReserved = true;
      first.onTurn(first);
      return;
    }
    this.#serve(queue, first).catch((error: unknown) => {
      queue.taking = null;
      first.fail(error);
      this.advance(lock);
    });
  }

  #recordWait({ waitsUntilMs }: Waiter): void {
    this.#idleTimer?.cancel();
    this.#idleTimer = null;
    this.#deps.rows.recordWait(waitsUntilMs);
  }

  /**
   * Records that no request is waiting, once the space has been idle briefly. Most waits end long before their timeout,
   * and without this record a restart would delay grants for waiters that no longer exist.
   */
  #scheduleIdleCheck(): void {
    const { rows, clock, after } = this.#deps;
    if (this.#queues.waiting > 0 || rows.waitsUntilMs <= clock()) return;
    this.#idleTimer ??= after(IDLE_MS, () => {
      this.#idleTimer = null;
      if (!this.#queues.hasWaiters()) rows.clearWaits();
    });
  }

  #createWaiter(params: AcquireRequest, nowMs: number, onTurn: OnTurn | null): Waiter {
    const lastArrivalMs = this.#queues.of(params.lock)?.waiters.at(-1)?.arrivedAtMs ?? 0;
    const waiter = new Waiter(params, Math.max(lastArrivalMs, nowMs) - params.waitedMs, onTurn);
    const recoveryMs = this.#isRecovering ? RECOVERY_MS : 0;
    const waitMs = Math.max(recoveryMs, params.waitMs - params.waitedMs);
    waiter.isOver = waitMs <= 0;
    waiter.waitsUntilMs = nowMs + waitMs;
    if (!waiter.isOver) waiter.timer = this.#deps.after(waitMs, () => this.#endWait(waiter));
    return waiter;
  }

  /** Adds a new waiter to its queue. If that would cause a deadlock, returns the cycle instead. */
  #enqueue(waiter: Waiter, nowMs: number): readonly CycleLink[] | null {
    const cycle = this.#enqueueAtFormerPosition(waiter, nowMs);
    const reserved = cycle === null ? [] : this.#queues.reserved();
    // If the request has reservations of its own, `multi-lock.ts` releases them and starts over.
    const hasOwnReservation = reserved.some(
      ({ params }) => params.request === waiter.params.request,
    );
    if (hasOwnReservation || reserved.length === 0) return cycle;
    for (const other of reserved) this.endReservation(other);
    return this.#enqueueAtFormerPosition(waiter, nowMs);
  }

  /**
   * Queues a waiter at its former position, if it has one and that causes no deadlock. Otherwise, queues it by its
   * arrival time.
   */
  #enqueueAtFormerPosition(waiter: Waiter, nowMs: number): readonly CycleLink[] | null {
    const { params, arrivedAtMs } = waiter;
    const { rows } = this.#deps;
    const formerArrivalMs = params.isRemembered
      ? rows.findPosition(params, nowMs - params.waitedMs)
      : null;
    waiter.arrivedAtMs = Math.min(arrivedAtMs, formerArrivalMs ?? arrivedAtMs);
    const cycle = this.#addUnlessCycle(waiter);
    if (cycle === null || waiter.arrivedAtMs === arrivedAtMs) return cycle;
    // The former position causes a deadlock with an owner that joined the queue while this waiter was absent. Queuing
    // behind that owner may still be possible.
    waiter.arrivedAtMs = arrivedAtMs;
    waiter.number = null;
    return this.#addUnlessCycle(waiter);
  }

  #addUnlessCycle(waiter: Waiter): readonly CycleLink[] | null {
    this.#queues.add(waiter);
    const cycle = waiter.params.waitMs > 0 ? this.#queues.findCycle(waiter) : null;
    if (cycle !== null) this.#queues.remove(waiter);
    return cycle;
  }

  /**
   * Handles a waiter's timeout. The waiter gets a short extension if the lock is free and merely held back for another
   * request, or if a shared lock has room and the leases ahead of it are still being acquired.
   */
  #endWait(waiter: Waiter): void {
    waiter.isOver = true;
    this.advance(waiter.lock);
    const queue = this.#queues.of(waiter.lock);
    const isNearlyServed = queue?.obstacle === null && this.#hasRoom(waiter);
    if (isNearlyServed || (queue?.isKept && queue.waiters[0] === waiter)) {
      waiter.timer = this.#deps.after(HOLD_BACK_MS, () => this.#endWait(waiter));
    } else this.#rejectWaiter(waiter);
  }

  /** Rejects a waiter that has timed out. Does nothing while the waiter's lease is being acquired. */
  #rejectWaiter(waiter: Waiter): void {
    const position = this.#queues.remove(waiter);
    if (position === null) return;
    const { lock, owner, waitMs } = waiter.params;
    const nowMs = this.#deps.clock();
    const [holder = null] = this.#getHolders(lock);
    if (this.#savePosition(waiter, nowMs)) this.#reservedPositions.expect(waiter, nowMs);
    const reason = this.#queues.of(lock)?.obstacle?.reason;
    if (holder === null && reason?.kind === "too_few_nodes") waiter.resolve(reason);
    else {
      const retryAfterMs = this.#retryAfter.refused({ owner, lock, waitMs }, nowMs);
      waiter.resolve({ kind: "held", holder, position, retryAfterMs });
    }
    this.advance(lock);
  }

  async #serve(queue: LockQueue, first: Waiter): Promise<void> {
    const { lock, owner } = first.params;
    const slot = this.#leases.freeSlot(lock);
    const acquisition = await this.#leases.acquire(
      { ...first.params, lock: slot },
      () => first.onlyCall,
    );
    const { decision, lease } = acquisition;
    queue.taking = null;
    first.trips += acquisition.trips;
    if (lease !== null) {
      this.#recordGrant(queue, owner, lock);
      if (first.isAbandoned) return this.end(slot, lease, null);
      first.resolve(toGrant(lease, this.#deps.clock()));
      return this.advance(lock);
    }
    this.#backOffAfterFailure(queue, lock, decision);
    if (first.isAbandoned) return this.advance(lock);
    this.#queues.add(first);
    const hasTooFewNodes = decision.kind === "too_few_nodes";
    if (hasTooFewNodes && decision.refusal !== undefined) {
      for (const waiter of [...queue.waiters]) this.#rejectWaiter(waiter);
      return;
    }
    const getsOneRetry = hasTooFewNodes && queue.obstacle?.times === 1;
    if (!first.isOver) this.#recordWait(first);
    else if (!getsOneRetry) this.#rejectWaiter(first);
    // A request with an earlier position may be retried and served first, so this waiter needs a new timeout.
    else first.timer = this.#deps.after(NODE_RETRY_TIMEOUT_MS, () => this.#endWait(first));
  }

  #recordGrant(queue: LockQueue, owner: string, lock: string): void {
    queue.obstacle = null;
    this.#retryAfter.granted(owner, lock);
  }

  /**
   * Records that the nodes did not grant a lock, and schedules a retry. If another Redlock client holds the lock, the
   * retry happens no later than when its key expires.
   */
  #backOffAfterFailure(queue: LockQueue, lock: string, decision: VoteOutcome): void {
    const reason = decision.kind === "too_few_nodes" ? decision : ({ kind: "foreign" } as const);
    const foreignTtlMs = decision.kind === "refused" ? decision.leftMs : null;
    const probeMs = (failureCount: number) => {
      const backoffMs = exponentialDelayMs(failureCount - 1, {
        firstMs: PROBE_MS_MIN,
        maxMs: PROBE_MS_MAX,
      });
      const jitteredMs = backoffMs * (0.5 + this.#deps.random() / 2);
      return Math.min(jitteredMs, (foreignTtlMs ?? jitteredMs) + 1);
    };
    queue.obstruct(reason, probeMs, () => this.advance(lock));
  }

  /**
   * Saves the position of a waiter that has left the queue. Returns false if its caller cannot retry the request, or
   * did not want to wait.
   */
  #savePosition({ params, arrivedAtMs }: Waiter, nowMs: number): boolean {
    if (!params.isRemembered || params.waitMs === 0) return false;
    this.#deps.rows.savePosition(params, arrivedAtMs, nowMs);
    return true;
  }

  /**
   * Returns 0 if the request may share the lock with the current leases, and otherwise the time until the first of them
   * frees its slot.
   */
  #unavailableForMs(params: AcquireRequest, nowMs: number): number {
    const leases = this.#leases.closedSlots(params.lock, nowMs).map(({ lease }) => lease);
    if (mayShare([...leases, params])) return 0;
    return Math.min(...leases.map((lease) => unavailableForMs(lease, nowMs)));
  }

  #hasRoom(waiter: Waiter): boolean {
    const { lock, holders = 1 } = waiter.params;
    const queue = this.#queues.of(lock);
    if (holders === 1 || queue === undefined) return false;
    const ahead = queue.waiters.slice(0, queue.waiters.slice(0, holders).indexOf(waiter) + 1);
    const params = [queue.taking ?? [], ahead].flat().map((item) => item.params);
    const leases = this.#leases.closedSlots(lock).map(({ lease }) => lease);
    return ahead.length > 0 && mayShare([...leases, ...params]);
  }

  #getHolders(lock: string): readonly string[] {
    const nowMs = this.#deps.clock();
    const held = this.#leases
      .listSlots(lock)
      .filter(({ lease }) => remainingLeaseMs(lease, nowMs) > 0);
    const acquiringWaiter = this.#queues.of(lock)?.taking ?? [];
    return [acquiringWaiter, held.map(({ lease }) => lease)].flat().map(({ owner }) => owner);
  }
}
