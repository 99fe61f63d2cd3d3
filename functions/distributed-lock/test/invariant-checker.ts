/**
 * @module
 * Observes every response that callers receive, and reports violated guarantees.
 *
 * An owner counts as the holder from when it receives the grant until the lease expires according to that grant, or
 * until it releases the lock. A grant that has not reached its caller does not count.
 */
import type { Clock } from "../../../shared/kernel/time.ts";

export interface Held {
  readonly lock: string;
  readonly holder: string;
  /** The holder limit that the owner requested, including itself. Default: 1. */
  readonly holders?: number;
}

interface Hold extends Held {
  readonly lease: string;
  /** The latest time at which its maxHoldMs elapses. */
  readonly limitMs: number;
  untilMs: number;
}

interface Granted {
  readonly lease: string;
  readonly fence: number;
}

interface Wait {
  readonly lock: string;
  /**
   * Other requests may overtake this one in three cases. If it is for several locks, others may take the rest while one
   * lock is unavailable. If it was granted the lock but the response is lost until the lease ends, others get the lock
   * next. The third is described at `restartedWithoutWaits`.
   */
  mayBePassed: boolean;
  /** Whether the lock had room for this request, and no other waiter, when it was sent. */
  wasUncontended: boolean;
  readonly owner: string;
  readonly holders: number;
  readonly sinceMs: number;
  /** When it was last resent after its wait had ended. */
  resentAtMs?: number;
  /** The end of its `waitMs`. */
  untilMs: number;
}

/** Requests that are closer together than this may reach the Durable Object out of order. */
const ORDER_SLACK_MS = 3;
/** How long a cycle may last before a request is rejected and the checker has run again. */
const CYCLE_MS_MAX = 100;
/**
 * After a clock change, a lease may end earlier for the Durable Object than for its holder. The cycle then ends with
 * the lock delay.
 */
const CYCLE_MS_MAX_WITH_WRONG_CLOCK = 1_000;

export class InvariantChecker {
  readonly violations: string[] = [];
  readonly #clock: Clock;
  /**
   * After a clock change, only fencing tokens keep holders apart, and a waiter may lose its position after a restart.
   */
  readonly #areClocksTrue: boolean;
  /** Whether locks may have several holders. */
  readonly #isShared: boolean;
  #holds: Hold[] = [];
  readonly #waits = new Set<Wait>();
  readonly #fences = new Map<string, { fence: number; lease: string }>();
  /** For each request, the highest fencing token of its lock before the request was made. */
  readonly #floors = new Map<string, number>();
  readonly #accepted = new Map<string, { fence: number; lease: string }>();
  #cycleSinceMs: number | null = null;

  constructor(clock: Clock, areClocksTrue: boolean, isShared = false) {
    this.#isShared = isShared;
    this.#clock = clock;
    this.#areClocksTrue = areClocksTrue;
  }

  waits(owner: string, lock: string, forMs: number, mayBePassed = false, holders = 1): Wait {
    const sinceMs = this.#clock();
    const held = this.#liveHolds();
    const wasUncontended = !isFull({ lock, holders }, held) && this.#countWaits(lock) === 0;
    const untilMs = sinceMs + forMs;
    const wait = { owner, lock, holders, mayBePassed, wasUncontended, sinceMs, untilMs };
    this.#waits.add(wait);
    return wait;
  }

  /** Records a restart while the object has stored no wait. It stores none for an uncontended request. */
  restartedWithoutWaits(): void {
    for (const wait of this.#waits) {
      if (wait.wasUncontended && this.#countWaits(wait.lock) === 1) wait.mayBePassed = true;
    }
  }

  #liveHolds(): Hold[] {
    const nowMs = this.#clock();
    return this.#holds.filter(({ untilMs }) => untilMs > nowMs);
  }

  #countWaits(lock: string): number {
    return [...this.#waits].filter((wait) => wait.lock === lock).length;
  }

  /** The same request is retried as soon as its wait has ended, so it keeps its position. */
  waitsOn(wait: Wait, forMs: number): void {
    wait.untilMs = this.#clock() + forMs;
    wait.resentAtMs = this.#clock();
    wait.wasUncontended = false;
  }

  waitsNoMore(wait: Wait): void {
    this.#waits.delete(wait);
  }

  /**
   * Records that a wait got the lock. No earlier waiter may still be waiting, unless it was resent after the lease
   * began, because a lock is not always held back between two waits (`reserved-positions.ts`).
   */
  served(wait: Wait, leaseAgeMs: number): void {
    this.#waits.delete(wait);
    if (!this.#areClocksTrue) return;
    const nowMs = this.#clock();
    for (const { lock, owner, sinceMs, untilMs, mayBePassed, resentAtMs = 0 } of this.#waits) {
      if (
        lock === wait.lock &&
        !mayBePassed &&
        resentAtMs + ORDER_SLACK_MS < nowMs - leaseAgeMs &&
        sinceMs + ORDER_SLACK_MS < wait.sinceMs &&
        untilMs > nowMs
      ) {
        this.violations.push(`order: ${wait.owner} got ${lock} before ${owner}`);
      }
    }
  }

  /** Records that a request reached the Durable Object, possibly as a retry. */
  asks(request: string, lock: string): void {
    if (!this.#floors.has(request)) this.#floors.set(request, this.#fences.get(lock)?.fence ?? 0);
  }

  /** Records that the Durable Object sent a grant. */
  granted(owner: string, lock: string, { lease, fence }: Granted, request = ""): void {
    for (const wait of this.#waits) {
      if (wait.owner === owner && wait.lock === lock) wait.mayBePassed = true;
    }
    const last = this.#fences.get(lock);
    if (last?.lease === lease) return;
    // A grant of a shared lock may be replayed after a later grant, so it is ordered by when it was requested.
    const before = (this.#isShared ? this.#floors.get(request) : null) ?? last?.fence ?? 0;
    if (before >= fence) this.violations.push(`fence: ${lock} had ${before} and then ${fence}`);
    if (!this.#isShared || fence > (last?.fence ?? 0)) this.#fences.set(lock, { fence, lease });
  }

  /** Records that the owner received a grant for the given duration. Returns the current number of holders. */
  holds(hold: Omit<Hold, "untilMs" | "limitMs">, forMs: number, maxHoldMs = forMs): number {
    const { lock, holder } = hold;
    const nowMs = this.#clock();
    this.#holds = this.#liveHolds();
    const others = this.#holds.filter((held) => held.lock === lock);
    if (isFull(hold, others) && this.#areClocksTrue) {
      const names = others.map((other) => other.holder).join(" and ");
      this.violations.push(`overlap: ${holder} got ${lock} while ${names} had it`);
    }
    const held = { ...hold, limitMs: nowMs + maxHoldMs, untilMs: nowMs + forMs };
    this.#judgeLimit(held);
    this.#holds.push(held);
    return others.length + 1;
  }

  /** Records that the owner received a renewal for the given duration. */
  keeps(lease: string, forMs: number): void {
    const nowMs = this.#clock();
    for (const hold of this.#holds) {
      if (hold.lease !== lease || hold.untilMs <= nowMs) continue;
      hold.untilMs = Math.max(hold.untilMs, nowMs + forMs);
      this.#judgeLimit(hold);
    }
  }

  #judgeLimit({ lock, holder, untilMs, limitMs }: Hold): void {
    if (untilMs <= limitMs || !this.#areClocksTrue) return;
    this.violations.push(`limit: ${holder} may hold ${lock} beyond its maxHoldMs`);
  }

  /** The owner no longer relies on the lock. */
  drops(lease: string): void {
    this.#holds = this.#holds.filter((held) => held.lease !== lease);
  }

  /** A resource that checks fencing tokens accepted this holder. */
  accepted(resource: string, fence: number, lease: string): void {
    const last = this.#accepted.get(resource);
    if (last !== undefined && last.lease !== lease && last.fence >= fence) {
      this.violations.push(`resource: ${resource} took ${fence} after ${last.fence}`);
    }
    this.#accepted.set(resource, { fence, lease });
  }

  /**
   * Checks for owners that wait for each other. Call this regularly.
   *
   * @param partial locks that are held for requests which still wait for other locks
   */
  observe(partial: readonly Held[]): void {
    const nowMs = this.#clock();
    const believed = [...this.#liveHolds(), ...partial];
    // After a clock change, a former holder may still believe that it has the lock, although it no longer blocks any
    // waiter.
    const latest = [...new Map(believed.map((one) => [one.lock, one])).values()];
    // With several holders, it is impossible to tell which one is the former holder.
    if (this.#isShared && !this.#areClocksTrue) return;
    const held = this.#isShared ? believed : latest;
    const isOver = ({ owner, lock }: Wait) =>
      partial.some((part) => part.lock === lock && part.holder === owner);
    const waits = [...this.#waits].filter((wait) => !isOver(wait) && isFull(wait, held));
    const isCycle = waits.some(({ owner }) => waitsForItself(owner, waits, held));
    if (!isCycle) this.#cycleSinceMs = null;
    else this.#cycleSinceMs ??= nowMs;
    const longestMs = this.#areClocksTrue ? CYCLE_MS_MAX : CYCLE_MS_MAX_WITH_WRONG_CLOCK;
    if (this.#cycleSinceMs !== null && nowMs - this.#cycleSinceMs > longestMs) {
      this.violations.push("cycle: owners wait for each other and nobody is told");
      this.#cycleSinceMs = null;
    }
  }
}

/** Whether one more holder would exceed its own holder limit, or the limit of a current holder. */
function isFull(next: Omit<Held, "holder">, held: readonly Held[]): boolean {
  const present = held.filter(({ lock }) => lock === next.lock);
  return [next, ...present].some(({ holders = 1 }) => present.length >= holders);
}

function waitsForItself(owner: string, waits: readonly Wait[], held: readonly Held[]): boolean {
  let reached = new Set([owner]);
  for (let steps = 0; steps < 10; steps += 1) {
    const locks = new Set(waits.filter((wait) => reached.has(wait.owner)).map(({ lock }) => lock));
    reached = new Set(held.filter(({ lock }) => locks.has(lock)).map(({ holder }) => holder));
    if (reached.has(owner)) return true;
  }
  return false;
}
