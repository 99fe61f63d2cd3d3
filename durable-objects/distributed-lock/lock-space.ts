/**
 * @module
 * The operations on a space's locks: acquire, extend, release and inspect. `queue/lock-scheduler.ts` decides who is next.
 */
import { type BoundedCache, boundedCache } from "../../shared/kernel/bounded-cache.ts";
import { WAITERS_MAX } from "../../shared/protocols/distributed-lock/limits.ts";
import type { ForcedReleaseLog } from "./forced-release-log.ts";
import { fenceOf, leaseLocks, remainingLeaseMs } from "./lease.ts";
import { LeaseStore } from "./lease-store.ts";
import type { LockPage } from "./lock-rows.ts";
import { computeLockState, type HeldLocks, type LockState } from "./lock-state.ts";
import type { TooFewNodes } from "./majority-vote.ts";
import type { AcquireOutcome, AcquireRequest, CallCost, CallRef } from "./queue/lock-queue.ts";
import type { WaitEdge } from "./queue/lock-queues.ts";
import { LockScheduler, type LockSchedulerDeps } from "./queue/lock-scheduler.ts";
import { MultiLock } from "./queue/multi-lock.ts";
import { slotToLock } from "./semaphore-slots.ts";

const DISCONNECTED_CALL_TTL_MS = 30_000;

export interface LockSpaceDeps extends LockSchedulerDeps {
  readonly forceLog: ForcedReleaseLog;
}

export type ExtendLeaseResult =
  | { readonly kind: "kept"; readonly expiresInMs: number; readonly holdDeadlineInMs: number }
  | { readonly kind: "not_held" | "hold_limit" }
  | TooFewNodes;

export type ForceResult = { readonly trips: number } & (
  | { readonly kind: "ended" }
  /** `unknown` means that some nodes may have removed another Redlock client's lock. */
  | (TooFewNodes & {
      readonly outcome: "not_applied" | "unknown";
      /** Set if the nodes are back, but their holder may be newer than the request. */
      readonly mayBeNewHolder?: true;
    })
);

export type StateResult = Pick<CallCost, "trips"> &
  ((LockState & { readonly kind: "found" }) | TooFewNodes);

/** `lost` means that the lease expired or was forced. With `not_held`, an earlier request may have released it. */
export type ReleaseResult = "released" | "lost" | "not_held";

export class LockSpace {
  readonly #deps: LockSpaceDeps;
  readonly #leases: LeaseStore;
  readonly #scheduler: LockScheduler;
  readonly #multiLock: MultiLock;
  /** Calls whose callers recently disconnected. They are remembered because `acquire` may arrive after `leave`. */
  readonly #disconnectedCalls: BoundedCache<true> = boundedCache({
    entriesMax: WAITERS_MAX,
    ttlMs: DISCONNECTED_CALL_TTL_MS,
  });

  constructor(deps: LockSpaceDeps) {
    this.#deps = deps;
    this.#leases = new LeaseStore(deps);
    this.#scheduler = new LockScheduler(deps, this.#leases);
    this.#multiLock = new MultiLock(deps, this.#leases, this.#scheduler);
  }

  async acquire(params: AcquireRequest): Promise<AcquireOutcome & CallCost> {
    const { clock } = this.#deps;
    const startedMs = clock();
    const hasDisconnected = this.#disconnectedCalls.get(params.call, startedMs) === true;
    const existing = hasDisconnected
      ? ({ kind: "left" } as const)
      : this.#leases.findRetryResult(params);
    const handler = params.locks === undefined ? this.#scheduler : this.#multiLock;
    const result = existing === null ? await handler.join(params) : { ...existing, trips: 0 };
    return { ...result, tookMs: clock() - startedMs };
  }

  /**
   * Handles a disconnected caller: removes it from the queue, and ends any lease that was granted only to this call.
   */
  leave(ref: CallRef): void {
    const { lock, request, call } = ref;
    this.#disconnectedCalls.set(call, true, this.#deps.clock());
    this.#scheduler.leave(ref);
    this.#multiLock.leave(ref);
    for (const { slot, lease } of this.#leases.listSlots(lock)) {
      const belongsToCall = lease.request === request && lease.call === call;
      if (lease.state === "held" && belongsToCall) this.#scheduler.end(slot, lease, null);
    }
  }

  async heartbeat(
    lock: string,
    lease: string,
    ttlMs: number | null,
  ): Promise<ExtendLeaseResult & CallCost> {
    const { clock, rows } = this.#deps;
    const startedMs = clock();
    const slot = this.#leases.findSlot(lock, lease);
    const previousLease = this.#leases.getLease(slot);
    if (previousLease?.lease !== lease || remainingLeaseMs(previousLease, startedMs) === 0) {
      return { kind: rows.getEndReason(slot, lease, startedMs), trips: 0, tookMs: 0 };
    }
    const renewal = await this.#leases.extend(slot, previousLease, ttlMs ?? previousLease.ttlMs);
    const nowMs = clock();
    const effort = { trips: renewal.trips, tookMs: nowMs - startedMs };
    if (renewal.kind === "too_few_nodes") return { ...renewal, ...effort };
    const current = this.#leases.getLease(slot);
    if (renewal.kind === "lost" || current === null) {
      for (const name of leaseLocks(lock, previousLease)) this.#scheduler.advance(name);
      return { kind: rows.getEndReason(slot, lease, nowMs), ...effort };
    }
    const holdDeadlineInMs = Math.max(0, current.holdEndsAtMs - nowMs);
    return {
      kind: "kept",
      expiresInMs: remainingLeaseMs(current, nowMs),
      holdDeadlineInMs,
      ...effort,
    };
  }

  /** @param op the request's ID. A retry with the same ID gets the same result until the lock is acquired again */
  release(lock: string, lease: string, op: string): ReleaseResult {
    const slot = this.#leases.findSlot(lock, lease);
    const current = this.#leases.getLease(slot);
    if (current?.lease === lease && current.endedBy === op) return "released";
    if (current?.lease !== lease || current.state === "over")
      return this.#deps.forceLog.has(lock, fenceOf(lease)) ? "lost" : "not_held";
    if (remainingLeaseMs(current, this.#deps.clock()) === 0) return "lost";
    this.#scheduler.end(slot, current, op);
    return "released";
  }

  /**
   * Ends the lock's current leases, including one of another Redlock client, and logs the API key that requested this.
   * Only the probe of the nodes is retried, so a lease that this space grants in the meantime is left alone. So is another
   * client's lease that only a retry finds, because Redis cannot tell when it began.
   */
  async force(lock: string, byKey: string, probeTimeoutMs: number): Promise<ForceResult> {
    const { clock, forceLog } = this.#deps;
    const unavailableSlots = this.#leases.closedSlots(lock);
    for (const { slot, lease } of unavailableSlots) {
      const { owner: holder, fence } = lease;
      for (const name of leaseLocks(lock, lease)) {
        forceLog.add({ atMs: clock(), lock: name, holder, fence, byKey });
      }
      this.#scheduler.end(slot, lease, "forced");
    }
    if (unavailableSlots.length > 0) return { kind: "ended", trips: 0 };
    const acquiringWaiter = this.#scheduler.of(lock)?.taking;
    if (acquiringWaiter?.isReserved) {
      this.#scheduler.endReservation(acquiringWaiter);
      return { kind: "ended", trips: 0 };
    }
    const found = await this.#leases.probeWithin(lock, probeTimeoutMs);
    if ("kind" in found) return { ...found, outcome: "not_applied" };
    if (found.heldForMs === null) return { kind: "ended", trips: found.trips };
    if (found.trips > 1) {
      const { trips } = found;
      return { kind: "too_few_nodes", outcome: "not_applied", mayBeNewHolder: true, trips };
    }
    forceLog.add({ atMs: clock(), lock, holder: null, fence: 0, byKey });
    const isEvicted = await this.#leases.evict(lock);
    this.#scheduler.tryAgain(lock);
    const trips = found.trips + 1;
    return isEvicted
      ? { kind: "ended", trips }
      : { kind: "too_few_nodes", outcome: "unknown", trips };
  }

  /** Returns the lock's state. Queries the nodes if no lease of this space holds the lock. */
  async state(lock: string): Promise<StateResult> {
    const leases = this.#leases.listSlots(lock).map(({ lease }) => lease);
    const existing = computeLockState(leases, this.#scheduler.of(lock), this.#deps.clock());
    if (existing.state !== "free") return { ...existing, kind: "found", trips: 0 };
    const found = await this.#leases.probe(lock);
    if ("kind" in found) return { ...found, trips: 1 };
    const expiresInMs = found.heldForMs;
    const held = expiresInMs === null ? {} : ({ state: "held", expiresInMs } as const);
    return { ...existing, ...held, kind: "found", trips: 1 };
  }

  /** Lists the locks that this space's leases hold, once for each holder. Does not query the nodes. */
  held(page: LockPage): HeldLocks {
    const { rows, clock } = this.#deps;
    const nowMs = clock();
    const found = rows.heldLeases({ ...page, limit: page.limit + 1 }, nowMs);
    const pageRows = found.slice(0, page.limit);
    const locks = pageRows.map(([slot, lease]) => {
      const lock = slotToLock(slot);
      const waiting = this.#scheduler.of(lock)?.waiters.length ?? 0;
      const { owner: holder, fence } = lease;
      return { lock, holder, fence, expiresInMs: remainingLeaseMs(lease, nowMs), waiting };
    });
    const cursor = found.length > pageRows.length ? (pageRows.at(-1)?.[0] ?? null) : null;
    return { locks, cursor };
  }

  edges(): readonly WaitEdge[] {
    return this.#scheduler.edges();
  }
}
