/**
 * @module
 * Shares the subrequests of a Durable Object between a group's handlers and its own requests to Redis.
 *
 * The Free plan allows 50 subrequests, and every alarm resets the count. A handler's requests cannot be counted from
 * here, so the budget limits how many calls run on one alarm, and halves that number when a call hits the limit anyway.
 * `SUBREQUEST_LIMIT` scales the budget up, until the first such error.
 *
 * Invariant: at a limit of one call per alarm, that call is the only one running, so only its handler can have used up
 * the subrequests.
 */
import { nestedErrors } from "../../../shared/client/problem.ts";
import { FREE_SUBREQUESTS } from "../../../shared/config/subrequest-limit.ts";
import { isSubrequestLimit } from "../../../shared/kernel/errors.ts";
import { isSubrequestProblem } from "../../http/problems/store-limits.ts";

/** Maximum number of the object's own requests per alarm on the Free plan, excluding acknowledgements. */
const OWN_REQUESTS_MAX = 10;
/** How long a lowered limit lasts. One expensive message must not slow its group down permanently. */
const LOWERED_LIMIT_TTL_MS = 600_000;

/** One call of a handler. */
export interface BudgetedCall {
  /** The limit of the alarm under which the call started. 1 means that it ran alone. */
  readonly callsPerAlarm: number;
  end(): void;
}

interface BudgetOptions {
  /** Calls per alarm on the Free plan, unless `parallel` is higher. */
  readonly freeCalls: number;
  readonly parallel: number;
  readonly subrequestLimit: number;
  /** Called when the budget returns to that of the Free plan. */
  readonly onFallback: () => void;
}

export class SubrequestBudget {
  readonly #options: BudgetOptions;
  /** The budget as a multiple of the Free plan's. */
  #scale: number;
  #callsPerAlarm: number;
  /** What `#callsPerAlarm` was at the last alarm. A call that was fetched before it was lowered may start afterwards. */
  #callsAtAlarm: number;
  #loweredUntilMs = 0;
  #runningCalls = 0;
  /** Calls that have run since the last alarm, including those that started before it. */
  #callsSinceAlarm = 0;
  #ownRequests = 0;

  constructor(options: BudgetOptions) {
    this.#options = options;
    this.#scale = options.subrequestLimit / FREE_SUBREQUESTS;
    this.#callsPerAlarm = this.#callsPerAlarmMax;
    this.#callsAtAlarm = this.#callsPerAlarm;
  }

  get #callsPerAlarmMax(): number {
    return Math.max(Math.floor(this.#scale * this.#options.freeCalls), this.#options.parallel);
  }

  /** How many calls may start before the next alarm. */
  get room(): number {
    if (this.#ownRequests >= this.#scale * OWN_REQUESTS_MAX) return 0;
    return Math.max(0, this.#callsPerAlarm - this.#callsSinceAlarm);
  }

  /** Like `room`, but 0 if that is too little for a batch of this size, and an alarm would make more. */
  roomFor(batchSize: number): number {
    const hasEndedCalls = this.#callsSinceAlarm > this.#runningCalls;
    return this.room < batchSize && hasEndedCalls ? 0 : this.room;
  }

  /** Whether an alarm would free capacity. False if a running call has to end first. */
  get isRenewable(): boolean {
    return this.#runningCalls < this.#callsPerAlarm;
  }

  /** Resets the budget when an alarm fires. */
  renew(nowMs: number): void {
    if (nowMs >= this.#loweredUntilMs) this.#callsPerAlarm = this.#callsPerAlarmMax;
    this.#callsAtAlarm = this.#callsPerAlarm;
    this.#callsSinceAlarm = this.#runningCalls;
    this.#ownRequests = 0;
  }

  /** Counts the object's own requests. */
  spend(requests: number): void {
    this.#ownRequests += requests;
  }

  /** Blocks further calls until the next alarm. */
  suspend(): void {
    this.#ownRequests = Infinity;
  }

  startCall(): BudgetedCall {
    this.#callsSinceAlarm += 1;
    this.#runningCalls += 1;
    return {
      callsPerAlarm: this.#callsAtAlarm,
      end: () => {
        this.#runningCalls -= 1;
      },
    };
  }

  /** Call when any request has hit the limit. From then on, the budget is at most that of the Free plan. */
  fallBack(): void {
    this.suspend();
    if (this.#scale === 1) return;
    this.#scale = 1;
    this.#callsPerAlarm = Math.min(this.#callsPerAlarm, this.#callsPerAlarmMax);
    this.#options.onFallback();
  }

  /**
   * Halves the limit after this call ran out of subrequests. Calls that started under the same limit lower it only
   * once.
   */
  lowerAfter({ callsPerAlarm }: BudgetedCall, nowMs: number): void {
    this.#callsPerAlarm = Math.min(this.#callsPerAlarm, Math.max(1, Math.floor(callsPerAlarm / 2)));
    this.#loweredUntilMs = nowMs + LOWERED_LIMIT_TTL_MS;
    this.fallBack();
  }

  /** Whether another call has hit the limit since this one started. */
  wasLoweredDuring({ callsPerAlarm }: BudgetedCall): boolean {
    return this.#callsPerAlarm < callsPerAlarm;
  }
}

/** Whether a handler's error, or one that it wraps, reports the limit on subrequests or on their depth. */
export function reportsSubrequestLimit(thrown: unknown): boolean {
  return nestedErrors(thrown).some(
    (error) =>
      isSubrequestLimit(error) ||
      isSubrequestProblem(error) ||
      // The runtime gives this error no code.
      (error instanceof Error && error.message.includes("Subrequest depth limit")),
  );
}
