/**
 * @module
 * The requests that wait for one lock, in arrival order. A caller may retry a request, so several calls can belong to
 * one request: they share its queue position and its result.
 */
import type { After, Timer } from "../../../shared/kernel/time.ts";
import { type Lease, leftMs } from "../lease.ts";
import type { TooFewNodes } from "../majority-vote.ts";
import type { CycleLink, Wait } from "./deadlock-detector.ts";

export interface AcquireRequest {
  readonly lock: string;
  /** All locks that are wanted together, `lock` first. Missing when it is only one. */
  readonly locks?: readonly string[];
  /** How many may hold the lock at once, this owner included (`semaphore-slots.ts`). Default: 1. Never with `locks`. */
  readonly holders?: number | undefined;
  readonly owner: string;
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly maxHoldMs: number;
  readonly request: string;
  /** Whether the caller chose the request's id, and can therefore repeat it. */
  readonly isRemembered: boolean;
  /** The id of the call. A retry after a missing answer has the same id; a repeat by the caller has another one. */
  readonly call: string;
  /** How long the request had waited before this call: more than 0 if the object was restarted in the meantime. */
  readonly waitedMs: number;
}

export interface Grant {
  readonly kind: "granted";
  readonly lease: string;
  readonly fence: number;
  readonly expiresInMs: number;
  readonly holdDeadlineInMs: number;
  readonly isReplayed: boolean;
}

export type CallRef = Pick<AcquireRequest, "lock" | "owner" | "request" | "call">;

export type Acquired =
  | Grant
  /** `holder`: null when another Redlock client holds the lock. `lock`: which one, if several were wanted. */
  | {
      readonly kind: "held";
      readonly lock?: string;
      readonly holder: string | null;
      readonly position: number;
      readonly retryAfterMs: number;
    }
  | { readonly kind: "deadlock"; readonly cycle: readonly CycleLink[] }
  | { readonly kind: "request_finished" }
  | TooFewNodes
  | { readonly kind: "too_many_waiters" }
  | { readonly kind: Lack }
  /** The caller has disconnected. */
  | { readonly kind: "left" };

/** Why there is no room for a further lease. */
export type Lack = "too_many_locks" | "too_many_finished_requests";

export function grantOf(lease: Lease, nowMs: number): Grant {
  return {
    kind: "granted",
    lease: lease.lease,
    fence: lease.fence,
    expiresInMs: leftMs(lease, nowMs),
    holdDeadlineInMs: Math.max(0, lease.holdEndsAtMs - nowMs),
    isReplayed: false,
  };
}

/** What an answer cost. */
export interface Effort {
  /** Round trips to the nodes. */
  readonly trips: number;
  /** Time in the object. */
  readonly tookMs: number;
  /** Whether the lock was not free at once. */
  readonly hasWaited?: boolean;
}

export type CountedAnswer = Acquired & Omit<Effort, "tookMs">;

interface Call {
  readonly resolve: (answer: CountedAnswer) => void;
  readonly reject: (error: unknown) => void;
}

const NO_TIMER: Timer = { cancel() {} };

export type OnTurn = (waiter: Waiter) => void;

export class Waiter implements Wait {
  readonly asked: AcquireRequest;
  arrivedAtMs: number;
  /** Orders waiters with the same time of arrival. It is kept when the waiter is put back. */
  number: number | null = null;
  /** When its `waitMs` ends. */
  waitsUntilMs = 0;
  /** Its `waitMs` is over: it gets an answer as soon as possible. */
  isOver = false;
  timer: Timer = NO_TIMER;
  /** Round trips to the nodes that were made for it. */
  trips = 0;
  /** Its lock was not free at once. */
  hasWaited = false;
  /** Its lock is reserved while it waits for others (`multi-lock.ts`). No node knows that, and it can be undone. */
  isReserved = false;
  /** Called when it is next. The lock is then reserved and not taken. */
  readonly onTurn: OnTurn | null;
  readonly #calls = new Map<string, Call>();

  constructor(asked: AcquireRequest, arrivedAtMs: number, onTurn: OnTurn | null = null) {
    this.asked = asked;
    this.arrivedAtMs = arrivedAtMs;
    this.onTurn = onTurn;
  }

  get owner(): string {
    return this.asked.owner;
  }

  get lock(): string {
    return this.asked.lock;
  }

  isBefore({ arrivedAtMs, number }: Waiter): boolean {
    if (this.arrivedAtMs !== arrivedAtMs) return this.arrivedAtMs < arrivedAtMs;
    return (this.number ?? 0) < (number ?? 0);
  }

  get isAbandoned(): boolean {
    return this.#calls.size === 0;
  }

  /** The call that a grant will answer; null when there are several. */
  get onlyCall(): string | null {
    const [only, ...others] = this.#calls.keys();
    return others.length === 0 ? (only ?? this.asked.call) : null;
  }

  answerTo(call: string): Promise<CountedAnswer> {
    this.leave(call);
    return new Promise((resolve, reject) => this.#calls.set(call, { resolve, reject }));
  }

  leave(call: string): void {
    this.#calls.get(call)?.resolve({ kind: "left", trips: this.trips });
    this.#calls.delete(call);
  }

  answer(answer: Acquired): void {
    this.timer.cancel();
    const { trips, hasWaited } = this;
    for (const { resolve } of this.#calls.values()) resolve({ ...answer, trips, hasWaited });
    this.#calls.clear();
  }

  fail(error: unknown): void {
    this.timer.cancel();
    for (const { reject } of this.#calls.values()) reject(error);
    this.#calls.clear();
  }
}

export type RequestName = Pick<AcquireRequest, "owner" | "request">;

/** Unique, because a request's id contains no space character. */
export const nameOf = ({ owner, request }: RequestName) => `${request} ${owner}`;

/**
 * Why the first waiter did not get the lock although no lease of this space holds it. `foreign`: another Redlock
 * client does.
 */
interface Obstacle {
  readonly why: { readonly kind: "foreign" } | TooFewNodes;
  /** How often in a row. */
  readonly times: number;
  /** Too recent to try again. */
  isFresh: boolean;
}

export class LockQueue {
  readonly #waiters: Waiter[] = [];
  #numbers = 0;
  /** The waiters whose owners also wait for another lock, in order. The search for deadlocks follows them. */
  readonly #crossing: Waiter[] = [];
  /** For a fast look-up: after a restart, up to ten thousand waiters return at once. */
  readonly #byRequest = new Map<string, Waiter>();
  /** The waiter whose lease is being taken on the nodes, or for whom the lock is reserved. */
  taking: Waiter | null = null;
  obstacle: Obstacle | null = null;
  /** The lock is free, and kept for somebody who was in line before the first waiter and may ask again at once. */
  isKept = false;
  /** Before this time, the free lock is not kept for anybody. */
  keepsFromMs = 0;
  readonly #after: After;
  #wake = NO_TIMER;

  constructor(after: After) {
    this.#after = after;
  }

  get waiters(): readonly Waiter[] {
    return this.#waiters;
  }

  get crossing(): readonly Waiter[] {
    return this.#crossing;
  }

  /** Adds a waiter at its place by arrival. One that was removed gets its former place back. */
  add(waiter: Waiter): void {
    this.#numbers += 1;
    // It comes back: the nodes have not given it the lock.
    if (waiter.number !== null) waiter.hasWaited = true;
    waiter.number ??= this.#numbers;
    insert(this.#waiters, waiter);
    this.#byRequest.set(nameOf(waiter.asked), waiter);
  }

  cross(waiter: Waiter): void {
    insert(this.#crossing, waiter);
  }

  crossNoMore(waiter: Waiter): void {
    this.#crossing.splice(this.#crossing.indexOf(waiter), 1);
  }

  /** Finds the waiter of a request, also while its lease is being taken. */
  find(asked: RequestName): Waiter | undefined {
    const { taking } = this;
    const name = nameOf(asked);
    return taking !== null && nameOf(taking.asked) === name ? taking : this.#byRequest.get(name);
  }

  /** Removes a waiter, and returns its place, counted from 1; null when it is not in the queue. */
  remove(waiter: Waiter): number | null {
    if (!this.#byRequest.delete(nameOf(waiter.asked))) return null;
    const at = this.#waiters.indexOf(waiter);
    this.#waiters.splice(at, 1);
    return at + 1;
  }

  /** Notes an obstacle, and calls `tryAgain` after `msOf(times)`. Until then nobody tries to take the lock. */
  obstruct(why: Obstacle["why"], msOf: (times: number) => number, tryAgain: () => void): void {
    const times = (this.obstacle?.times ?? 0) + 1;
    const obstacle: Obstacle = { why, times, isFresh: true };
    this.obstacle = obstacle;
    this.wakeIn(msOf(times), () => {
      obstacle.isFresh = false;
      tryAgain();
    });
  }

  /** Plans `work`, instead of what was planned before. */
  wakeIn(ms: number, work: () => void): void {
    this.sleep();
    this.#wake = this.#after(ms, work);
  }

  sleep(): void {
    this.#wake.cancel();
    this.#wake = NO_TIMER;
  }
}

function insert(line: Waiter[], waiter: Waiter): void {
  let at = line.length;
  while (at > 0 && line[at - 1]?.isBefore(waiter) === false) at -= 1;
  line.splice(at, 0, waiter);
}
