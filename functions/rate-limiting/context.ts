import { type Attempts, attemptWrite, type Expired } from "../../shared/kernel/attempts.ts";
import type { BoundedCache, BoundedCacheOptions } from "../../shared/kernel/bounded-cache.ts";
import type { Deadline } from "../../shared/kernel/deadline.ts";
import type { Dependency } from "../../shared/kernel/errors.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import type { Timeouts } from "../../shared/kernel/store-calls/store-link.ts";
import type {
  CallOf,
  ExpectedPolicy,
  IdempotentWrite,
  PolicyRow,
  ReplyOf,
  StepName,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import type { CachedRejection } from "./blocked-cache.ts";
import type { Policy } from "./policy.ts";
import { type LimitSpace, limitKeys } from "./redis/keys.ts";

/** The pattern's dependencies for one request. */
export interface LimiterContext {
  readonly store: LimitStore;
  /** The URL of the database, if that is not the Worker's own store. */
  readonly databaseUrl?: string | undefined;
  readonly attempts: Attempts;
  readonly space: LimitSpace;
  /** Returns 128 random bits as base64url. */
  readonly newId: () => string;
  /** Cached policies, by tenant and name. */
  readonly policies: BoundedCache<Policy>;
  /** The same policies with a longer TTL. Their `onError` applies while the store is unavailable. */
  readonly lastKnown: BoundedCache<Policy>;
  readonly blocked: BoundedCache<CachedRejection>;
  /** How long a check waits for the store. By default, the timeout adapts to the round-trip time. */
  readonly timeoutMs?: number | undefined;
}

/**
 * The limiter's storage: Redis (`redis/redis-store.ts`) or Durable Objects (`durable-object/object-store.ts`). The code
 * above this interface is the same for both.
 */
export interface LimitStore {
  readonly dependency: Dependency;
  /**
   * Runs one step (an atomic operation of the store), without retries. If `timeout` is omitted, the call may take until
   * the deadline.
   * @throws UpstreamError
   */
  run<Name extends StepName>(
    step: Name,
    call: CallOf<Name>,
    timeout?: Timeout,
  ): Promise<ReplyOf<Name>>;
  /**
   * Returns a view of this store for one check against a guessed policy. Its `run` throws `WrongGuess` unless the guess
   * matches the stored policy.
   */
  expecting(expected: ExpectedPolicy, onStored: OnStored): LimitStore;
  /** Reads what code has declared for a policy. A replica may serve this read. */
  declaration(name: string, timeout: Timeout): Promise<Omit<PolicyRow, "text">>;
}

/** A plain number is the timeout for a nearby store. For a distant store, the timeout may grow up to the deadline. */
export type Timeout = number | Timeouts;

export function timeoutOptions(timeout: Timeout | undefined): Partial<Timeouts> {
  return typeof timeout === "number" ? { timeoutMs: timeout } : (timeout ?? {});
}

/** Receives the text of the stored policy, or null if there is none. */
export type OnStored = (text: string | null) => Promise<void>;

/** The store could not confirm a guessed policy, and has counted nothing. */
export class WrongGuess extends Error {}

/** The longest time until every isolate sees a policy change. */
const POLICY_TTL_MS = 5_000;

export const POLICY_CACHE_OPTIONS: BoundedCacheOptions = {
  entriesMax: 1_000,
  ttlMs: POLICY_TTL_MS,
};
export const LAST_KNOWN_CACHE_OPTIONS: BoundedCacheOptions = { entriesMax: 1_000, ttlMs: 600_000 };

/**
 * Starts a time budget, and returns a function that reports how much of it is left. The budget covers all round trips
 * of a call, and excludes stalls.
 */
export function startTimeBudget(deadline: Deadline, budgetMs: number): () => number {
  const reservedMs = deadline.remainingMs() - budgetMs;
  return () => Math.max(0, deadline.remainingMs() - reservedMs);
}

/** Retries a write until the store replies. All attempts share one operation ID, so the write takes effect once. */
export async function writeOnce<Reply extends { readonly kind: string }>(
  { store, attempts, space, newId }: LimiterContext,
  send: (once: IdempotentWrite, timeoutMs: number) => Promise<Reply | Expired>,
): Promise<Reply> {
  const operation = limitKeys(space).operation(workerOperationId(newId()));
  const { reply } = await attemptWrite(store.dependency, attempts, ({ timeoutMs, expiresAtMs }) =>
    send({ operation, expiresAtMs, answerUntilMs: expiresAtMs + RESULT_MARGIN_MS }, timeoutMs),
  );
  return reply;
}
