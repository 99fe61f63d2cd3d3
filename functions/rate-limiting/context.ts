import { type Attempts, attemptWrite, type Expired } from "../../shared/kernel/attempts.ts";
import type { BoundedCache, BoundedCacheOptions } from "../../shared/kernel/bounded-cache.ts";
import type { Deadline } from "../../shared/kernel/deadline.ts";
import type { Dependency } from "../../shared/kernel/errors.ts";
import { RESULT_MARGIN_MS, workerOperationId } from "../../shared/kernel/idempotency.ts";
import type { Timeouts } from "../../shared/kernel/store-calls/store-link.ts";
import type {
  CallOf,
  ExpectedPolicy,
  Once,
  ReplyOf,
  StepName,
} from "../../shared/protocols/rate-limiting/store-operations.ts";
import type { Blocked } from "./blocked-cache.ts";
import type { Policy } from "./policy.ts";
import { type LimitSpace, limitKeys } from "./redis/keys.ts";

/** The pattern's dependencies for one request. */
export interface LimiterAccess {
  readonly store: LimitStore;
  readonly attempts: Attempts;
  readonly space: LimitSpace;
  /** 128 random bits, in characters of base64url. */
  readonly newId: () => string;
  /** Cached policies, by tenant and name. */
  readonly policies: BoundedCache<Policy>;
  /** The same policies, kept longer: they say what happens while the store does not answer. */
  readonly lastKnown: BoundedCache<Policy>;
  /** Refused checks that cannot pass yet. */
  readonly blocked: BoundedCache<Blocked>;
  /** How long a check waits for the store. Default: it follows the round-trip time. */
  readonly timeoutMs?: number | undefined;
}

/** Redis (`redis/redis-store.ts`) or Durable Objects (`durable-object/object-store.ts`). All that decides is above this. */
export interface LimitStore {
  readonly dependency: Dependency;
  /**
   * Sends one step once. Without `timeout` it may take until the deadline.
   *
   * @throws UpstreamError
   */
  run<Name extends StepName>(
    step: Name,
    call: CallOf<Name>,
    timeout?: Timeout,
  ): Promise<ReplyOf<Name>>;
  /** The same store for one check by a guessed policy. Its `run` throws `WrongGuess` unless that is the stored one. */
  expecting(expected: ExpectedPolicy, onStored: OnStored): LimitStore;
}

/** A number is the timeout for a store nearby, and only the deadline limits that of one far away. */
export type Timeout = number | Timeouts;

export function timeoutOptions(timeout: Timeout | undefined): Partial<Timeouts> {
  return typeof timeout === "number" ? { timeoutMs: timeout } : (timeout ?? {});
}

/** Receives the text of the stored policy, or null if there is none. */
export type OnStored = (text: string | null) => Promise<void>;

/** The store could not confirm a guessed policy, and has counted nothing. */
export class WrongGuess extends Error {}

/** After this time every isolate knows a change of a policy. */
const POLICY_TTL_MS = 5_000;

export const POLICIES: BoundedCacheOptions = { entriesMax: 1_000, ttlMs: POLICY_TTL_MS };
export const LAST_KNOWN: BoundedCacheOptions = { entriesMax: 1_000, ttlMs: 600_000 };

/** Says how much of `budgetMs` is left, counted from now. One budget covers all round trips of a call, and excludes stalls. */
export function timeLeft(deadline: Deadline, budgetMs: number): () => number {
  const beyondMs = deadline.remainingMs() - budgetMs;
  return () => Math.max(0, deadline.remainingMs() - beyondMs);
}

/** Sends a write until the store has answered. All its copies are one operation, so it takes effect once. */
export async function writeOnce<Reply extends { readonly kind: string }>(
  { store, attempts, space, newId }: LimiterAccess,
  send: (once: Once, timeoutMs: number) => Promise<Reply | Expired>,
): Promise<Reply> {
  const operation = limitKeys(space).operation(workerOperationId(newId()));
  const { reply } = await attemptWrite(store.dependency, attempts, ({ timeoutMs, expiresAtMs }) =>
    send({ operation, expiresAtMs, answerUntilMs: expiresAtMs + RESULT_MARGIN_MS }, timeoutMs),
  );
  return reply;
}
