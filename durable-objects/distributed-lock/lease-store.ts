/**
 * @module
 * Manages a space's leases, in its SQLite tables and on its Redis nodes. Acquiring takes these steps in order: reserve
 * the fencing token in SQLite, set the lock on the nodes, store the lease, notify the holder. If the Durable Object
 * restarts in between, no caller relies on the lease, and the next lease has a higher token.
 *
 * The methods that acquire, extend and end a lease operate on its slot (see `semaphore-slots.ts`), so their `lock`
 * argument is a slot name.
 *
 * The fencing token is what locks out a paused holder (Kleppmann, "How to do distributed locking", 2016).
 */
import { exponentialDelayMs } from "../../shared/kernel/backoff.ts";
import { type After, type Clock, raceTimeout, TimedOut } from "../../shared/kernel/time.ts";
import { REQUEST_DEDUP_WINDOW_MS } from "../../shared/protocols/distributed-lock/limits.ts";
import { withDataLossDetection } from "./data-loss-detector.ts";
import { type Lease, leaseLocks, remainingLeaseMs, unavailableForMs, validityMs } from "./lease.ts";
import { type LockNode, NODE_TIMEOUT_MS, type Step } from "./lock-node.ts";
import type { LockRows } from "./lock-rows.ts";
import {
  isTransient,
  type NodeResults,
  queryAll,
  type TooFewNodes,
  type Vote,
  type VoteOutcome,
  vote,
} from "./majority-vote.ts";
import { type AcquireOutcome, type AcquireRequest, toGrant } from "./queue/lock-queue.ts";
import { type Slot, slotName } from "./semaphore-slots.ts";

export interface LeaseStoreDeps {
  readonly rows: LockRows;
  readonly nodes: readonly LockNode[];
  readonly clock: Clock;
  readonly after: After;
  readonly newId: () => string;
  /**
   * Resolves when a lease should be stored, so that several leases share a disk write (see `group-commit.ts`). Default:
   * immediately.
   */
  readonly turn?: () => Promise<void>;
}

export interface LeaseAcquisition extends LockVote {
  /** The new lease if the decision is `done`, and otherwise null. */
  readonly lease: Lease | null;
  /** Round trips to the nodes. */
  readonly trips: number;
}

/** The nodes' combined vote on a step for all locks of a lease. */
interface LockVote {
  readonly decision: VoteOutcome;
  /** The lock that the decision applies to. */
  readonly lock: string;
}

export type LeaseRenewal = { readonly trips: number } & (
  | { readonly kind: "kept" | "lost" }
  | TooFewNodes
);

const TOO_FEW_NODES: TooFewNodes = { kind: "too_few_nodes" };

/** A release that too few nodes confirm is retried for about ten seconds. After that, the keys are left to expire. */
const RELEASE_RETRIES = 9;
const RELEASE_BACKOFF = { firstMs: 100, maxMs: 2_000 };
const PROBE_BACKOFF = { firstMs: 25, maxMs: 400 };

export class LeaseStore {
  readonly #deps: LeaseStoreDeps;
  /** For each lock, the in-flight node requests that may still set it. */
  readonly #inFlight = new Map<string, Promise<unknown>>();
  /** For each lock, the highest fencing token that is being released. Its release covers the lower ones. */
  readonly #releasing = new Map<string, number>();
  #loadingFence: Promise<TooFewNodes | null> | null = null;

  constructor(deps: LeaseStoreDeps) {
    const { clock, rows } = deps;
    const nodes = withDataLossDetection(deps.nodes, { clock, isNewSpace: rows.fence === null });
    this.#deps = { ...deps, nodes };
  }

  /** Returns the slots of a lock that have a lease, including leases that have ended. */
  listSlots(lock: string): readonly Slot[] {
    return this.#deps.rows.listSlots(lock).flatMap((slot) => {
      const lease = this.getLease(slot);
      return lease === null ? [] : [{ slot, lease }];
    });
  }

  /** Returns the slots that are unavailable, because their lease is held or their lock delay has not yet passed. */
  closedSlots(lock: string, nowMs: number = this.#deps.clock()): readonly Slot[] {
    return this.listSlots(lock).filter(({ lease }) => unavailableForMs(lease, nowMs) > 0);
  }

  /** Returns the first available slot, for the next lease. */
  freeSlot(lock: string): string {
    const closed = new Set(this.closedSlots(lock).map(({ slot }) => slot));
    let slotIndex = 0;
    while (closed.has(slotName(lock, slotIndex))) slotIndex += 1;
    return slotName(lock, slotIndex);
  }

  /** Returns the slot that holds this lease, or the lock's first slot if no slot holds it. */
  findSlot(lock: string, lease: string): string {
    return this.listSlots(lock).find((name) => name.lease.lease === lease)?.slot ?? lock;
  }

  /**
   * Returns the latest lease of a slot. If the clock was set back, the remaining time is capped at the lease's `ttlMs`.
   */
  getLease(lock: string): Lease | null {
    const { rows, clock } = this.#deps;
    const lease = rows.lease(lock);
    const nowMs = clock();
    if (lease?.state !== "held" || lease.endsAtMs - nowMs <= lease.ttlMs) return lease;
    const endsAtMs = nowMs + lease.ttlMs;
    this.#updateLease(lock, lease, { endsAtMs });
    return { ...lease, endsAtMs };
  }

  /** Returns the result for a retried request, or null for a new request, which must join the queue. */
  findRetryResult(params: AcquireRequest): AcquireOutcome | null {
    const { rows, clock } = this.#deps;
    const { lock, owner, request, call } = params;
    const nowMs = clock();
    for (const { slot, lease } of this.listSlots(lock)) {
      if (lease.owner !== owner || lease.request !== request) continue;
      if (remainingLeaseMs(lease, nowMs) > 0) {
        const isReplayed = lease.call !== call;
        if (isReplayed) rows.save(slot, { ...lease, call: null }, nowMs);
        return { ...toGrant(lease, nowMs), isReplayed };
      }
      const isWithinRetention = lease.endsAtMs + REQUEST_DEDUP_WINDOW_MS > nowMs;
      if (lease.isRemembered && isWithinRetention) return { kind: "request_finished" };
    }
    const isFinished = params.isRemembered && rows.isFinished(params, nowMs);
    return isFinished ? { kind: "request_finished" } : null;
  }

  /**
   * Acquires the request's locks on the nodes, under one lease. The caller must ensure that no lease of this space
   * holds any of these locks, and that no other `acquire` is in progress for them.
   */
  async acquire(params: AcquireRequest, call: () => string | null): Promise<LeaseAcquisition> {
    const { rows, clock } = this.#deps;
    const { lock } = params;
    const isNewSpace = rows.fence === null;
    const failure = isNewSpace ? await this.#loadFence(lock) : null;
    if (failure !== null) return { decision: failure, lock, lease: null, trips: 1 };
    const trips = isNewSpace ? 2 : 1;
    const startedMs = clock();
    const proposedLease = this.#newLease(params, startedMs);
    const result = await this.#voteOn("acquire", lock, proposedLease);
    const nowMs = clock();
    const isInTime = nowMs >= startedMs && nowMs < proposedLease.endsAtMs;
    const isDone = result.decision.kind === "done";
    if (isDone && isInTime) {
      const lease = { ...proposedLease, call: call() };
      for (const name of leaseLocks(lock, lease)) {
        // A retried request is identified by its first lock.
        rows.save(name, name === lock ? lease : { ...lease, isRemembered: false }, nowMs);
      }
      return { ...result, lease, trips };
    }
    for (const name of leaseLocks(lock, proposedLease)) void this.clean(name, proposedLease.fence);
    return { ...result, ...(isDone ? { decision: TOO_FEW_NODES } : {}), lease: null, trips };
  }

  /** Extends a held lease to `requestedMs` from now, but not beyond its hold limit. */
  async extend(lock: string, lease: Lease, requestedMs: number): Promise<LeaseRenewal> {
    const { clock } = this.#deps;
    const startedMs = clock();
    const ttlMs = Math.min(requestedMs, lease.holdEndsAtMs - startedMs);
    const endsAtMs = startedMs + validityMs(ttlMs);
    if (endsAtMs <= lease.endsAtMs) return { kind: "kept", trips: 0 };
    const params = { ...lease, ttlMs };
    const { decision } = await this.#voteOn("extend", lock, params);
    const trips = 1;
    const current = this.getLease(lock);
    const nowMs = clock();
    if (current?.lease !== lease.lease || remainingLeaseMs(current, nowMs) === 0) {
      return { kind: "lost", trips };
    }
    if (decision.kind === "too_few_nodes") return { ...decision, trips };
    if (decision.kind === "refused") {
      this.#updateLease(lock, current, { endsAtMs: nowMs });
      for (const name of lease.locks ?? []) void this.clean(name, lease.fence);
      return { kind: "lost", trips };
    }
    if (endsAtMs > current.endsAtMs) {
      this.#updateLease(lock, current, { endsAtMs, ttlMs: Math.max(ttlMs, lease.ttlMs) });
    }
    return { kind: "kept", trips };
  }

  /**
   * Ends a lease, so that the space's next waiter can acquire the lock immediately.
   *
   * @param endedBy the ID of the releasing request, or null if the acquire request may be retried
   */
  end(lock: string, lease: Lease, endedBy: string | null): void {
    const endedState = { state: "over", endsAtMs: this.#deps.clock(), endedBy } as const;
    this.#updateLease(
      lock,
      lease,
      endedBy === null ? { ...endedState, isRemembered: false } : endedState,
    );
  }

  /** Removes leases up to this fencing token from the nodes. Newer leases are unaffected. */
  async clean(lock: string, fence: number): Promise<void> {
    this.#releasing.set(lock, Math.max(fence, this.#releasing.get(lock) ?? 0));
    const isLatest = () => this.#releasing.get(lock) === fence;
    for (let retry = 0; ; retry += 1) {
      const outcome = await this.#release(lock, fence);
      if (!isTransient(outcome) || retry === RELEASE_RETRIES) break;
      await this.#sleep(exponentialDelayMs(retry, RELEASE_BACKOFF));
      if (!isLatest()) break;
    }
    if (isLatest()) this.#releasing.delete(lock);
  }

  async #release(lock: string, fence: number): Promise<VoteOutcome> {
    // Wait for in-flight requests, which could otherwise set the lock again after it is freed.
    await this.#inFlight.get(lock);
    const { rows, nodes } = this.#deps;
    const latestLease = rows.lease(lock);
    if (latestLease?.state === "held" && latestLease.fence > fence) return { kind: "done" };
    return await vote(nodes, { verb: "release", lock, fence, value: "", ttlMs: 0 }).decision;
  }

  /** Removes another Redlock client's lock from the nodes. Returns false if too few nodes respond. */
  async evict(lock: string): Promise<boolean> {
    const { nodes } = this.#deps;
    const step: Step = { verb: "evict", lock, fence: 0, value: "", ttlMs: 0 };
    return (await vote(nodes, step).decision).kind === "done";
  }

  /** Queries the nodes for the state of a lock. */
  probe(lock: string): Promise<NodeResults | TooFewNodes> {
    return queryAll(this.#deps.nodes, probeStep(lock));
  }

  /** Like `probe`, but retries while too few nodes respond, and never takes longer than `timeoutMs`. */
  async probeWithin(
    lock: string,
    timeoutMs: number,
  ): Promise<(NodeResults | TooFewNodes) & { readonly trips: number }> {
    const { clock } = this.#deps;
    const endsAtMs = clock() + timeoutMs;
    for (let trips = 1; ; trips += 1) {
      const found = await this.#within(endsAtMs - clock(), this.probe(lock));
      if (found === null) return { ...TOO_FEW_NODES, trips };
      const delayMs = exponentialDelayMs(trips - 1, PROBE_BACKOFF);
      const mayRecover = "kind" in found && isTransient(found) && !(found.isDown && trips === 1);
      if (!mayRecover || clock() + delayMs >= endsAtMs) return { ...found, trips };
      await this.#sleep(delayMs);
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#deps.after(ms, resolve));
  }

  /** Resolves with null if `work` takes longer than `ms`. */
  async #within<Result>(ms: number, work: Promise<Result>): Promise<Result | null> {
    try {
      return await raceTimeout(this.#deps.after, ms, work);
    } catch (error) {
      if (error instanceof TimedOut) return null;
      throw error;
    }
  }

  /** Updates a lease in the rows of all its locks. */
  #updateLease(lock: string, lease: Lease, change: Partial<Lease>): void {
    const { rows, clock } = this.#deps;
    for (const name of leaseLocks(lock, lease)) {
      const row = name === lock ? lease : rows.lease(name);
      if (row?.lease === lease.lease) rows.save(name, { ...row, ...change }, clock());
    }
  }

  /**
   * Sends a step for all locks of a lease in parallel. The vote succeeds only if it succeeds for every lock. Resolves
   * when the lease should be stored. `clean` also waits for that moment, because it checks whether a newer lease
   * exists.
   */
  #voteOn(verb: "acquire" | "extend", lock: string, lease: Lease): Promise<LockVote> {
    const rounds = leaseLocks(lock, lease).map((name) => {
      return { lock: name, ...vote(this.#deps.nodes, buildStep(verb, name, lease)) };
    });
    const result = this.#combineVotes(lock, rounds);
    for (const { lock: name, settled } of rounds) {
      this.#trackInFlight(name, Promise.allSettled([settled, result]));
    }
    return result;
  }

  async #combineVotes(
    lock: string,
    rounds: readonly (Vote & Pick<LockVote, "lock">)[],
  ): Promise<LockVote> {
    const all = await Promise.all(
      rounds.map(async (round): Promise<LockVote> => {
        return { lock: round.lock, decision: await round.decision };
      }),
    );
    const failed = all.find(({ decision }) => decision.kind !== "done");
    if (failed !== undefined) return failed;
    await this.#deps.turn?.();
    return { lock, decision: { kind: "done" } };
  }

  #trackInFlight(lock: string, settled: Promise<unknown>): void {
    const all = Promise.all([this.#inFlight.get(lock), settled]).then(() => {
      if (this.#inFlight.get(lock) === all) this.#inFlight.delete(lock);
    });
    this.#inFlight.set(lock, all);
  }

  /**
   * Loads the space's highest fencing token from the nodes, and returns null on success. Concurrent calls share one
   * request.
   */
  #loadFence(lock: string): Promise<TooFewNodes | null> {
    const load = async () => {
      const { rows, nodes, clock } = this.#deps;
      // After a node has lost its data, the slowest node may be the only one with the highest token.
      const result = await queryAll(nodes, probeStep(lock), (rest) =>
        this.#within(NODE_TIMEOUT_MS, rest),
      );
      if ("kind" in result) return result;
      // Tokens start no lower than the current time, so they keep increasing even if the nodes have also lost the
      // highest token.
      rows.initFence(Math.max(result.highest, clock()));
      return null;
    };
    this.#loadingFence ??= load().finally(() => {
      this.#loadingFence = null;
    });
    return this.#loadingFence;
  }

  #newLease(params: AcquireRequest, nowMs: number): Lease {
    const { rows, newId } = this.#deps;
    const { owner, request, isRemembered, call, maxHoldMs, locks, holders = 1 } = params;
    const ttlMs = Math.min(params.ttlMs, maxHoldMs);
    const fence = rows.nextFence();
    return {
      owner,
      request,
      isRemembered,
      call,
      ttlMs,
      fence,
      ...(locks === undefined ? {} : { locks }),
      ...(holders === 1 ? {} : { holders }),
      lease: `${rows.object}.${fence}.${newId()}`,
      state: "held",
      endsAtMs: nowMs + validityMs(ttlMs),
      holdEndsAtMs: nowMs + maxHoldMs,
      endedBy: null,
    };
  }
}

function probeStep(lock: string): Step {
  return { verb: "probe", lock, fence: 0, value: "", ttlMs: 0 };
}

function buildStep(verb: Step["verb"], lock: string, { fence, lease, ttlMs }: Lease): Step {
  return { verb, lock, fence, value: lease, ttlMs };
}
