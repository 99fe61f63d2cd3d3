/**
 * @module
 * `kv.rateLimit`: rate limits and quotas.
 */
import type { Service } from "../call.ts";
import type { CallOptions } from "../call-types.ts";
import { OPEN_MS } from "../limits.ts";
import { type Definition, ensureDefinition } from "../methods/ensure-definition.ts";
import { type Dispatch, invoker } from "../methods/invoke.ts";
import { type IdempotentOptions, splitOptions } from "../methods/options.ts";
import { type PageOptions, type Pages, paginate } from "../methods/pages.ts";

export interface RateLimitingApi {
  /**
   * Returns the rate limit of a stored policy. With a `definition`, the policy is created on first use, and replaced when
   * `revision` is higher than the stored one.
   *
   * @example
   * const api = kv.rateLimit("api", { algorithm: "gcra", limit: 100, windowMs: 60_000, onError: "open" });
   */
  rateLimit(policy: string, definition?: RateLimitDefinition): RateLimit;
}

export interface RateLimit {
  /**
   * Checks whether `key` is within its limit, and if so counts the request. A rejected check costs nothing.
   *
   * @example
   * const { allowed, retryAfterMs } = await api.check(user.id);
   */
  check(key: string, options?: CheckOptions): Promise<RateLimitResult>;
  /**
   * Reserves `cost` units of a `gcra` or `quota` until you settle the reservation or it expires.
   *
   * @example
   * const { allowed, reservation } = await budget.reserve(user.id, maxTokens);
   * if (allowed) await budget.settle(user.id, await generate(), { reservation });
   */
  reserve(key: string, cost: number, options?: ReserveOptions): Promise<ReserveResult>;
  /**
   * Records actual usage. With a `reservation`, `units` is the total that was used. Without one, a positive amount charges
   * more and a negative one refunds.
   */
  settle(key: string, units: number, options?: SettleOptions): Promise<SettleResult>;
  /** Returns what a check of cost 1 would return, without counting one. */
  usage(key: string, options?: CallOptions): Promise<RateLimitResult>;
  /**
   * Lists the keys that have used up a `gcra` or `quota`.
   *
   * @example
   * for await (const { key, retryAfterMs } of api.limited()) console.log(key, retryAfterMs);
   */
  limited(options?: PageOptions): Pages<LimitedPage, LimitedKey>;
  /** Gives a key its full allowance back. */
  reset(key: string, options?: CallOptions): Promise<void>;
}

export interface RateLimitDefinition extends Definition {
  /** `gcra` is exact, and refills one unit at a time. `quota` resets each day, week or month. */
  algorithm: "gcra" | "fixed-window" | "sliding-window" | "token-bucket" | "quota";
  /** Units allowed per window or period. */
  limit: number;
  /** The length of the window. A `quota` has `period` instead. */
  windowMs?: number | undefined;
  /** With `gcra` and `token-bucket`: units allowed at once. Default: `limit`. */
  burst?: number | undefined;
  /** While the store is unavailable, `open` allows requests and `closed` throws. */
  onError: "closed" | "open";
  /** With `quota`: when it resets. Weeks start on Monday. */
  period?: "day" | "week" | "month" | undefined;
  /** With `quota`: the IANA time zone at whose midnight periods start, such as `Europe/Berlin`. Default: `UTC`. */
  timeZone?: string | undefined;
}

export interface CheckOptions extends CallOptions {
  /** The units that this request uses. Default: 1. */
  readonly cost?: number | undefined;
}

export interface ReserveOptions extends CallOptions {
  /** The units are refunded after this time, unless they were settled. Default: 5 minutes. */
  readonly ttlMs?: number | undefined;
}

export interface SettleOptions extends IdempotentOptions {
  /** The `reservation` that `reserve` returned. Only its first settlement counts. */
  readonly reservation?: string | undefined;
}

export type RateLimitResult = {
  allowed: boolean;
  limit: number;
  /** The units that are available now. */
  remaining: number;
  /** The time until a `gcra` is full again, or until the window or period ends. */
  resetMs: number;
  /** The time until the same check can succeed. 0 if it was allowed. */
  retryAfterMs: number;
};

export type ReserveResult = RateLimitResult & {
  /** Present if `allowed`. Pass it to `settle`. */
  reservation?: string;
};

export type SettleResult = RateLimitResult & {
  /** The part of `units` that took effect: a refund never exceeds the usage, and a key owes at most `limit` units. */
  settled: number;
};

export type LimitedKey = { key: string; resetMs: number; retryAfterMs: number };

export type LimitedPage = { keys: LimitedKey[]; cursor: string | null };

export function rateLimitingApi(service: Service): RateLimitingApi {
  return { rateLimit: (policy, definition) => rateLimit(service, policy, definition) };
}

const POLICY = "/rate-limiting/policies/{policy}";

function rateLimit(
  service: Service,
  policy: string,
  definition: RateLimitDefinition | undefined,
): RateLimit {
  const path = { policy };
  const dispatch = ensureDefinition(service, { route: `PUT ${POLICY}`, path, definition });
  const invoke = invoker(dispatch);
  const invokeCheck =
    definition?.onError === "open" ? invoker(failOpen(dispatch, definition.limit)) : invoke;
  return {
    check(key, options) {
      const [call, fields] = splitOptions(options);
      return invokeCheck(`POST ${POLICY}/check`, { ...call, path, body: { ...fields, key } });
    },

    reserve(key, cost, options) {
      const [call, fields] = splitOptions(options);
      return invoke(`POST ${POLICY}/reserve`, { ...call, path, body: { ...fields, key, cost } });
    },

    settle(key, units, options) {
      const [call, fields] = splitOptions(options);
      return invoke(`POST ${POLICY}/settle`, { ...call, path, body: { ...fields, key, units } });
    },

    usage(key, options) {
      return invoke(`GET ${POLICY}/keys/{key}`, { ...options, path: { policy, key } });
    },

    limited(options) {
      const [call, query] = splitOptions(options);
      return paginate(
        query.cursor,
        (cursor) => invoke(`GET ${POLICY}/limited`, { ...call, path, query: { ...query, cursor } }),
        (page) => page.keys,
      );
    },

    reset(key, options) {
      return invoke(`DELETE ${POLICY}/keys/{key}`, { ...options, path: { policy, key } });
    },
  };
}

/** Allows the request after a temporary failure. The service can do so only if it is reachable and has the policy cached. */
function failOpen(dispatch: Dispatch, limit: number): Dispatch {
  return async (route, input) => {
    const result = await dispatch(route, { ...input, deadlineMs: input.deadlineMs ?? OPEN_MS });
    if (!result.error?.retryable) return result;
    console.warn(result.error.detail);
    return { data: { allowed: true, limit, remaining: 0, resetMs: 0, retryAfterMs: 0 } };
  };
}
