/**
 * @module
 * Requests for several locks. They get all of them with one lease, or none.
 *
 * A request waits in the line of one lock at a time, and never for a lock while the nodes have others for it. Locks that
 * are free for it meanwhile are reserved in memory only, and only when that is of use:
 *
 * 1. While one of its locks has never been free for it, it reserves none of the others. Somebody may hold that one for
 *    hours, and the others would be closed for as long.
 * 2. After that it reserves each one that it gets, until it has all. So it gets them however busy they are.
 * 3. Reservations never cause a deadlock. To the wait graph, the owner holds the lock. A request that would close a cycle
 *    gives its own reservations back and begins again. If it has none, all others are given back.
 */

import type { LeaseStore } from "../lease-store.ts";
import { NODE_MS, NODE_MS_MAX } from "../lock-node.ts";
import {
  type Acquired,
  type AcquireRequest,
  type CountedAnswer,
  grantOf,
  nameOf,
  Waiter,
} from "./lock-queue.ts";
import type { LockScheduler, WaitingLineParts } from "./lock-scheduler.ts";

/** How often a request may get a single lock. In 30 s it needs less than a tenth, also while it polls the nodes. */
const TURNS_MAX = 10_000;

const LEFT = { kind: "left" } as const;

interface PendingRequest {
  readonly asked: AcquireRequest;
  readonly startedAtMs: number;
  /** Whoever waits for the answer. It is in no line itself. */
  readonly callers: Waiter;
  readonly reserved: Map<string, Waiter>;
  /** The locks that were free for it at least once. */
  readonly seen: Set<string>;
  /** The lock in whose line it waits. */
  waitsFor: string | null;
  nodeMs: number;
}

export class MultiLock {
  readonly #parts: WaitingLineParts;
  readonly #leases: LeaseStore;
  readonly #line: LockScheduler;
  readonly #pending = new Map<string, PendingRequest>();

  constructor(parts: WaitingLineParts, leases: LeaseStore, line: LockScheduler) {
    this.#parts = parts;
    this.#leases = leases;
    this.#line = line;
  }

  /** Answers when all locks are granted, or the wait is over. */
  join(asked: AcquireRequest): Promise<CountedAnswer> {
    const present = this.#pending.get(nameOf(asked));
    if (present !== undefined) return present.callers.answerTo(asked.call);
    const startedAtMs = this.#parts.clock() - asked.waitedMs;
    const callers = new Waiter(asked, startedAtMs);
    const pending = { asked, startedAtMs, callers, waitsFor: null, nodeMs: NODE_MS };
    const answer = callers.answerTo(asked.call);
    void this.#fulfil({ ...pending, reserved: new Map(), seen: new Set() });
    return answer;
  }

  /** The caller has disconnected. */
  leave(ref: Pick<AcquireRequest, "owner" | "request" | "call">): void {
    const pending = this.#pending.get(nameOf(ref));
    pending?.callers.leave(ref.call);
    if (!pending?.callers.isAbandoned || pending.waitsFor === null) return;
    const { owner, request } = ref;
    this.#line.leave({ lock: pending.waitsFor, owner, request, call: request });
  }

  async #fulfil(pending: PendingRequest): Promise<void> {
    const { asked, callers } = pending;
    this.#pending.set(nameOf(asked), pending);
    const end = () => {
      this.#pending.delete(nameOf(asked));
      this.#giveBack(pending);
    };
    try {
      const answer = await this.#obtain(pending);
      end();
      callers.answer(answer);
    } catch (error) {
      end();
      callers.fail(error);
    }
  }

  async #obtain(pending: PendingRequest): Promise<Acquired> {
    const { callers, seen, reserved } = pending;
    const { locks = [], isRemembered } = pending.asked;
    const { rows, clock } = this.#parts;
    for (const lock of locks) {
      const lack = rows.lackFor({ lock, isRemembered }, clock());
      if (lack !== null) return { kind: lack };
    }
    for (let turns = 0; turns < TURNS_MAX; turns += 1) {
      if (callers.isAbandoned) return LEFT;
      let missing = locks.filter((lock) => !this.#reserve(pending, lock));
      if (missing.length === 0) {
        const taken = await this.#take(pending);
        if (typeof taken !== "string") return taken;
        missing = [taken];
      }
      const unseen = missing.find((lock) => !seen.has(lock));
      if (unseen !== undefined) this.#giveBack(pending);
      const answer = await this.#wait(pending, unseen ?? missing[0] ?? "");
      if (answer?.kind === "deadlock" && reserved.size > 0) {
        this.#giveBack(pending);
        seen.clear();
      } else if (answer !== null) {
        if (answer.kind === "held" || answer.kind === "left") this.#keepPlaces(pending);
        return answer;
      }
    }
    throw new Error(
      "A request for several locks ran out of attempts without holding all of them at once. Retry it, and report this as a bug in edge-kv-patterns.",
    );
  }

  /** Whether the lock is reserved for the request: still, or from now on. */
  #reserve(pending: PendingRequest, lock: string): boolean {
    const present = pending.reserved.get(lock);
    if (present !== undefined && this.#line.hasReserved(present)) return true;
    const waiter = this.#line.reserve(this.#askedFor(pending, lock));
    this.#note(pending, lock, waiter);
    return waiter !== null;
  }

  #note({ reserved, seen }: PendingRequest, lock: string, waiter: Waiter | null): void {
    if (waiter === null) reserved.delete(lock);
    else {
      reserved.set(lock, waiter);
      seen.add(lock);
    }
  }

  /** Waits in the line of one lock. Null when that is reserved. */
  async #wait(pending: PendingRequest, lock: string): Promise<Acquired | null> {
    pending.waitsFor = lock;
    pending.callers.hasWaited = true;
    const answer = await new Promise<CountedAnswer | null>((resolve, reject) => {
      const onTurn = (waiter: Waiter) => {
        this.#note(pending, lock, waiter);
        resolve(null);
      };
      Promise.resolve(this.#line.join(this.#askedFor(pending, lock), onTurn)).then(resolve, reject);
    });
    pending.waitsFor = null;
    return answer?.kind === "held" ? { ...answer, lock } : answer;
  }

  /** Takes all locks, which are reserved. Returns the one that the nodes did not give. */
  async #take(pending: PendingRequest): Promise<Acquired | string> {
    const { asked, callers, reserved, nodeMs, seen } = pending;
    for (const waiter of reserved.values()) waiter.isReserved = false;
    const taken = await this.#leases.take(asked, nodeMs, () => callers.onlyCall);
    const { verdict, lease, lock } = taken;
    callers.trips += taken.trips;
    if (lease === null) {
      const isTooFew = verdict.kind === "too_few_nodes";
      if (isTooFew && verdict.refusal !== undefined) return verdict;
      const missed = reserved.get(lock);
      if (missed !== undefined) this.#line.giveBack(missed, verdict);
      if (isTooFew) pending.nodeMs = NODE_MS_MAX;
      seen.delete(lock);
      return lock;
    }
    for (const waiter of reserved.values()) this.#line.giveBack(waiter, verdict);
    if (!callers.isAbandoned) return grantOf(lease, this.#parts.clock());
    this.#line.end(lock, lease, null);
    return LEFT;
  }

  #giveBack({ reserved }: PendingRequest): void {
    for (const waiter of reserved.values()) this.#line.giveBack(waiter);
    reserved.clear();
  }

  /** A repeat of the request has its place in the line of every lock, not only in the one where it waited last. */
  #keepPlaces({ asked, startedAtMs }: PendingRequest): void {
    const { rows, clock } = this.#parts;
    const { locks = [], owner, request } = asked;
    if (!asked.isRemembered || asked.waitMs === 0) return;
    for (const lock of locks) {
      const place = { lock, owner, request };
      const formerMs = rows.placeOf(place, startedAtMs) ?? startedAtMs;
      rows.keepPlace(place, Math.min(formerMs, startedAtMs), clock());
    }
  }

  /** The request for one of the locks. */
  #askedFor({ asked, startedAtMs }: PendingRequest, lock: string): AcquireRequest {
    const { locks: _, ...rest } = asked;
    const waitedMs = Math.max(0, this.#parts.clock() - startedAtMs);
    return { ...rest, lock, call: asked.request, waitedMs };
  }
}
