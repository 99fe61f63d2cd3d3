import { BrandedError } from "./isolate-wide.ts";

/** A store or object that the Worker depends on. */
export type Dependency = "redis" | "postgres" | "durable-object";

/**
 * - `unreachable`: no connection, a reset, or a 5xx from the store's front.
 * - `timeout`: no answer within the time given to the attempt.
 * - `garbage`: an answer that does not follow the store's protocol.
 * - `refused`: the store answered with an error (out of memory, loading, read only, …).
 * - `circuit_open`: not sent, because the store has just failed too often (`circuit-breaker.ts`).
 */
export type UpstreamFault = "unreachable" | "timeout" | "garbage" | "refused" | "circuit_open";

/** Whether a failed write has taken effect. Always true: where nobody can know, it is `unknown`. */
export type Outcome = "not_applied" | "applied" | "unknown";

export interface UpstreamErrorInit {
  readonly dependency: Dependency;
  readonly fault: UpstreamFault;
  /** The store's error code (`OOM`, `WRONGTYPE`, `23505`), when it gave one. */
  readonly storeCode?: string | undefined;
  readonly outcome: Outcome;
}

/**
 * A store or object has failed or did not answer in time. It has no command, no value and no cause, because all of these
 * would end up in logs. Only adapters throw it.
 */
export class UpstreamError extends BrandedError {
  protected static override readonly brand = "UpstreamError@1";
  override readonly name = "UpstreamError";
  readonly dependency: Dependency;
  readonly fault: UpstreamFault;
  readonly storeCode: string | null;
  readonly outcome: Outcome;

  constructor({ dependency, fault, storeCode, outcome }: UpstreamErrorInit) {
    super(`${dependency}: ${fault}${storeCode === undefined ? "" : ` ${storeCode}`}`);
    this.dependency = dependency;
    this.fault = fault;
    this.storeCode = storeCode ?? null;
    this.outcome = outcome;
  }

  /** The same failure with the outcome of all attempts together. */
  withOutcome(outcome: Outcome): UpstreamError {
    const { dependency, fault, storeCode } = this;
    return new UpstreamError({ dependency, fault, outcome, storeCode: storeCode ?? undefined });
  }
}

/**
 * The `storeCode` when one invocation has sent as many requests as the Workers plan allows: 50 on the Free plan, 10,000 on the
 * Paid plan unless more are configured (Workers limits, "Subrequests"). The runtime refuses the next one by itself. Nothing was
 * sent then, and it says nothing about the store.
 */
export const SUBREQUESTS = "SUBREQUESTS";

/** Whether the runtime has thrown this instead of sending a request. */
export function isSubrequestLimit(error: unknown): boolean {
  return error instanceof Error && error.message.includes("Too many subrequests");
}

/** The `storeCode` when a Durable Object has reached the storage limit of its plan. */
export const SQLITE_FULL = "SQLITE_FULL";

/** Whether SQLite has thrown this because of that limit. */
export function isStorageFull(error: unknown): boolean {
  return error instanceof Error && error.message.includes("database or disk is full");
}

/** Whether an adapter has thrown this because of the limit. */
export function isBeyondPlan(error: unknown): boolean {
  return error instanceof UpstreamError && error.storeCode === SUBREQUESTS;
}

/** The error of work that the limit has stopped. `outcome` is that of the work as a whole. */
export function subrequestLimitError(
  dependency: Dependency,
  outcome: Outcome = "not_applied",
): UpstreamError {
  return new UpstreamError({ dependency, fault: "refused", storeCode: SUBREQUESTS, outcome });
}
