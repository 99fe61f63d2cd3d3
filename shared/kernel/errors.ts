import { BrandedError } from "./isolate-wide.ts";

/** A store or Durable Object that the Worker depends on. */
export type Dependency = "redis" | "postgres" | "durable-object";

/**
 * - `unreachable`: no connection, a reset, or a 5xx from the store's gateway.
 * - `timeout`: no response within the attempt's timeout.
 * - `garbage`: a response that violates the store's protocol.
 * - `refused`: the store responded with an error (out of memory, loading, read only, …).
 * - `circuit_open`: not sent, because the call has just found the store unavailable (see `outage-rule.ts`).
 */
export type UpstreamFault = "unreachable" | "timeout" | "garbage" | "refused" | "circuit_open";

/** Whether a failed write took effect. This is never a guess: if it cannot be determined, it is `unknown`. */
export type Outcome = "not_applied" | "applied" | "unknown";

export interface UpstreamErrorInit {
  readonly dependency: Dependency;
  readonly fault: UpstreamFault;
  /** The store's error code (`OOM`, `WRONGTYPE`, `23505`), if any. */
  readonly storeCode?: string | undefined;
  readonly outcome: Outcome;
}

/**
 * A store or Durable Object failed or timed out. The error carries no command, value or cause, because they would end
 * up in logs. Only adapters throw it.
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

  /** Returns a copy with a different outcome, usually the combined outcome of all attempts. */
  withOutcome(outcome: Outcome): UpstreamError {
    const { dependency, fault, storeCode } = this;
    return new UpstreamError({ dependency, fault, outcome, storeCode: storeCode ?? undefined });
  }
}

/** Returns a store's failure instead of throwing it. Any other error is a bug and is rethrown. */
export async function orFailure<Result>(
  call: () => Promise<Result>,
): Promise<Result | UpstreamError> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    return error;
  }
}

/** Like `orFailure`, but returns null if the store fails. */
export async function orNull<Result>(call: () => Promise<Result>): Promise<Result | null> {
  const result = await orFailure(call);
  return result instanceof UpstreamError ? null : result;
}

/**
 * The `storeCode` for an invocation that has reached the subrequest limit of its Workers plan: 50 to outside hosts on
 * the Free plan, and by default 10,000 on the Paid plan (Workers limits, "Subrequests"). The runtime rejects further
 * requests without sending them, so the error does not reflect the store's health.
 */
export const SUBREQUEST_LIMIT_CODE = "SUBREQUESTS";

/**
 * `fetch` uses the first wording, and bindings such as D1 and KV use the second, often after a prefix of their own. Its
 * last words distinguish it from another service's rate limit.
 */
const SUBREQUEST_LIMIT_MESSAGE = /too many (?:subrequests|API requests by single Worker)/i;

/** Whether `error` is the runtime's own error for the subrequest limit. */
export function isSubrequestLimit(error: unknown): boolean {
  return error instanceof Error && SUBREQUEST_LIMIT_MESSAGE.test(error.message);
}

/** The `storeCode` when a Durable Object has reached the storage limit of its plan. */
export const SQLITE_FULL = "SQLITE_FULL";

/** Whether `error` is SQLite's error for a Durable Object's storage limit. */
export function isStorageFull(error: unknown): boolean {
  return error instanceof Error && error.message.includes("database or disk is full");
}

/** The `storeCode` when Cloudflare reports that a Durable Object is overloaded, or resets it at a resource limit. */
export const OBJECT_OVERLOADED = "OVERLOADED";

/** Whether a Durable Object is overloaded. A retry would add to its load (Durable Objects docs, "Error handling"). */
export function isObjectOverloaded(error: unknown): boolean {
  return error instanceof UpstreamError && error.storeCode === OBJECT_OVERLOADED;
}

/** The `storeCode` when a Durable Object lacks the method that was called, until a deployment is complete. */
export const MISSING_METHOD = "MISSING_METHOD";

/** The `storeCode` of a call that gives up, because it has failed as others have for seconds (`outage-rule.ts`). */
export const STORE_DOWN = "STORE_DOWN";

/** Whether `error` is an adapter's `UpstreamError` for the subrequest limit. */
export function isUpstreamSubrequestLimit(error: unknown): boolean {
  return error instanceof UpstreamError && error.storeCode === SUBREQUEST_LIMIT_CODE;
}

/**
 * Creates the error for an operation that the subrequest limit interrupted. `outcome` describes the whole operation.
 */
export function subrequestLimitError(
  dependency: Dependency,
  outcome: Outcome = "not_applied",
): UpstreamError {
  return new UpstreamError({
    dependency,
    fault: "refused",
    storeCode: SUBREQUEST_LIMIT_CODE,
    outcome,
  });
}
