/**
 * @module
 * `kv.limiter` and `kv.rateLimit`: rate limits and quotas.
 *
 * Long because most of it is the documentation of these public methods.
 */

import { hasConstantLimit, withCountableLimit } from "../../../protocols/rate-limiting/limits.ts";
import { rejectMisspelledFields } from "../../../protocols/rate-limiting/misspelled-fields.ts";
import type { Service } from "../../call/call.ts";
import type { CallOptions } from "../../call/call-types.ts";
import { type Definition, ensureDefinition } from "../../methods/ensure-definition.ts";
import { type Dispatch, dispatcher, type Invoke, invoker } from "../../methods/invoke.ts";
import { type IdempotentOptions, splitOptions } from "../../methods/options.ts";
import { type PageOptions, type Pages, paginate } from "../../methods/pages.ts";
import { anything, checkArguments, key as keyRule, withChecks } from "../../methods/signature.ts";
import { newId } from "../../platform/new-id.ts";
import { constantDispatcher } from "./constant-limit.ts";
import { failOpen, hasFailedOpen } from "./fail-open.ts";
import {
  LIMITER_SIGNATURES,
  limitOptions,
  policyDefinition,
  RATE_LIMIT_SIGNATURES,
} from "./signatures.ts";

export interface RateLimitingApi {
  /**
   * Returns a limiter whose policy is sent with each call, so nothing is stored first. It takes the middleware's policy
   * object. Policies with the same `name` share their counts, also with the middleware, so a customer's usage survives a change of plan.
   *
   * With `onError: "open"`, the default deadline of `check`, `reserve` and `settle` is 1 s plus about three round
   * trips. A settlement that fails then logs a warning and returns `settled: 0` instead of throwing.
   *
   * A policy is inexact, and logs a warning about rounding, if `limit`, `burst` or `windowMs` exceeds 10¹⁵ − 1, if a
   * `gcra`'s (`limit` + `burst`) × `windowMs` exceeds 9 × 10¹⁵, or if a `token-bucket` takes more than 9 × 10¹⁵ ms to
   * refill. A key of more than 30,000 characters, percent-encoded, is counted and listed by its hash.
   *
   * @example
   * const api = kv.limiter({
   *   name: "api",
   *   algorithm: "gcra",
   *   limit: PER_MINUTE[user.plan],
   *   windowMs: 60_000,
   * });
   */
  limiter(policy: LimiterPolicy, options?: LimitOptions): Limiter;
  /**
   * Returns the rate limit of a stored policy, which operators can change without a deployment. With a `definition`, the policy
   * is created on first use, and updated whenever the definition changes. An operator's change lasts until then.
   * Callers keep their usage, except that a `token-bucket` with a new burst starts full.
   *
   * A stored policy cannot change its algorithm, a quota's period or time zone, or the window of any algorithm but `gcra`:
   * that throws `policy_differs`. While the store is unavailable, an isolate uses the policy that it
   * last saw for ten minutes, and then throws, unless `definition` has `onError: "open"`.
   */
  rateLimit<Algorithm extends ComputedDefinition["algorithm"]>(
    policy: string,
    definition?: RateLimitDefinition | (ComputedDefinition & UndeterminedAlgorithm<Algorithm>),
    options?: LimitOptions,
  ): RateLimit;
}

export interface LimitOptions {
  /**
   * How long `check` and `reserve` wait for the store before `onError` decides, from 1 to 9,000 ms. By default an `open` policy
   * waits about three times the round-trip time that the isolate has measured: at least 300 ms, and 1.2 s before the first
   * response. A `closed` policy waits until shortly before the deadline.
   *
   * A value below the real round-trip time turns an `open` limiter off, so set it only if latency matters more than the limit.
   */
  readonly timeoutMs?: number | undefined;
}

export interface RateLimit<Key = string, ListedKey = string> {
  /**
   * Checks whether `key` is within its limit, and if so counts the request. A rejected check costs nothing.
   *
   * @example
   * const { allowed, retryAfterMs } = await api.check(user.id);
   */
  check(key: Key, options?: CheckOptions): Promise<RateLimitResult>;
  /**
   * Reserves `cost` units of a `gcra` or `quota` until you settle the reservation or it expires. Until then they count as
   * used. Throws `not_reservable` for other algorithms, and `cost_too_high` above a quota's `limit` or a `gcra`'s `burst`.
   *
   * @example
   * const { allowed, reservation } = await budget.reserve(user.id, maxTokens);
   * if (allowed) await budget.settle(user.id, await generate(), { reservation });
   */
  reserve(key: Key, cost: number, options?: ReserveOptions): Promise<ReserveResult>;
  /**
   * Records actual usage. With a `reservation`, `units` is the total that was used. Without one, a positive amount charges
   * more and a negative one refunds. Both apply to the current period, so reserve if the work may outlast a quota's period.
   *
   * The total is charged even if it exceeds the reservation, or the reservation has expired or was ended by `reset`. Retries
   * within 24 hours return the first result. To charge a long response while it streams, settle each part without
   * `reservation`, and finally the rest with it.
   */
  settle(key: Key, units: number, options?: SettleOptions): Promise<SettleResult>;
  /** Returns what a check of cost 1 would return, without counting one. */
  usage(key: Key, options?: CallOptions): Promise<RateLimitResult>;
  /**
   * Lists the keys that have nothing left, in the form that `reset` takes. Checks maintain no such list, so it scans the whole
   * store: up to two round trips per 1,000 keys or per Durable Object, and at most 30 Redis requests per page. On the Workers Free
   * plan, read one page per invocation.
   *
   * With per-plan limits, list with the smallest plan. For `gcra` and `quota`, keys whose own plan still has room are left out.
   * Every key is judged by this policy's `resetDay`, so the list is exact only for customers who have that day.
   *
   * @example
   * for await (const { key, retryAfterMs } of api.limited()) console.log(key, retryAfterMs);
   */
  limited(options?: PageOptions): Pages<LimitedPage<ListedKey>, LimitedKey<ListedKey>>;
  /** Gives a key its full allowance back. Other isolates may go on rejecting it for up to a second. */
  reset(key: Key, options?: CallOptions): Promise<void>;
}

/** What `kv.limiter()` returns. */
export type Limiter = RateLimit<LimiterKey, string | { apiKey: string } | { address: string }>;

/** A string is a user ID, or any key of your own. In an object, the first field that is set counts, as in the middleware. */
export type LimiterKey =
  | string
  | {
      readonly apiKey?: string | null | undefined;
      readonly user?: string | null | undefined;
      /** An IP address. IPv6 addresses are grouped by /64. */
      readonly address?: string | null | undefined;
    };

export type LimiterPolicy = (RateRule | QuotaRule) & {
  /** 1 to 128 characters of `A-Z a-z 0-9 . _ ~ : @ -`. */
  readonly name: string;
  /** Has no effect, because the policy of each call applies. Only `kv.rateLimit` needs a revision. */
  readonly revision?: number | undefined;
};

export type RateLimitDefinition = (Omit<RateRule, "resetDay"> | Omit<QuotaRule, "resetDay">) &
  Definition;

/** A definition whose algorithm is known only at run time. The service checks that its fields fit. */
export interface ComputedDefinition
  extends Definition,
    Pick<RateRule, "limit" | "burst" | "onError">,
    Pick<QuotaRule, "timeZone"> {
  /** Decides which other fields apply. */
  algorithm: RateRule["algorithm"] | "quota";
  /** Required, except for a quota. */
  windowMs?: number | undefined;
  /** Required for a quota. */
  period?: QuotaRule["period"] | undefined;
}

/** Matches only an algorithm that may or may not be a quota, so that the fields of a known one are still checked. */
type UndeterminedAlgorithm<Algorithm> = { algorithm: Algorithm } & ("quota" extends Algorithm
  ? [Algorithm] extends ["quota"]
    ? never
    : unknown
  : never);

/** A limit per window. Prefer `gcra`, which refills one unit at a time. */
export interface RateRule {
  /** See `docs/guides/rate-limiting.md#choose-an-algorithm`. */
  algorithm: "gcra" | "fixed-window" | "sliding-window" | "token-bucket";
  /** Units allowed per window. 0 rejects everything and `Infinity` allows everything, without counting. */
  limit: number;
  /** The length of the window: `limit: 100` with `windowMs: 60_000` allows 100 units per minute. */
  windowMs: number;
  /** With `gcra` and `token-bucket`: units allowed at once. Default: `limit`. */
  burst?: number | undefined;
  /** While the store is unavailable, `open` allows requests and `closed` throws. Default: `closed`. */
  onError?: "closed" | "open" | undefined;
  period?: undefined;
  timeZone?: undefined;
  resetDay?: undefined;
}

/** A limit that resets each day, week or month. */
export interface QuotaRule extends Pick<RateRule, "limit" | "onError"> {
  /** Counts per calendar period. */
  algorithm: "quota";
  /** Weeks start on Monday. */
  period: "day" | "week" | "month";
  /** The IANA time zone at whose midnight periods start, such as `Europe/Berlin`. Default: `UTC`. */
  timeZone?: string | undefined;
  /**
   * With `month`: the day on which periods start, from 1 to 31. A shorter month uses its last day. It can differ for each
   * customer, and usage survives a change. Stored policies reject it. Default: 1.
   */
  resetDay?: number | undefined;
  windowMs?: undefined;
  burst?: undefined;
}

export interface CheckOptions extends CallOptions, LimitOptions {
  /** The units that this request uses, rounded up. Default: 1. */
  readonly cost?: number;
}

export interface ReserveOptions extends CallOptions, LimitOptions {
  /** The units are refunded after this time, unless they were settled. Default: 5 minutes. */
  readonly ttlMs?: number | undefined;
}

export interface SettleOptions extends IdempotentOptions {
  /** The `reservation` that `reserve` returned. Only its first settlement counts. */
  readonly reservation?: string;
}

export type RateLimitResult = {
  /** Whether the caller may proceed. */
  allowed: boolean;
  /** The policy's units per window or period. */
  limit: number;
  /** The units that are available now. */
  remaining: number;
  /** The time until a `gcra` is full again, or until the window or period ends. */
  resetMs: number;
  /** The time until the same check can succeed. 0 if it was allowed. */
  retryAfterMs: number;
  /** True if the store was unavailable and `onError: "open"` let the call through, perhaps uncounted. Otherwise absent. */
  failedOpen?: boolean | undefined;
};

export type ReserveResult = RateLimitResult &
  (
    | {
        allowed: true;
        /** Present if `allowed`. Pass it to `settle`. */
        reservation: string;
      }
    | { allowed: false; reservation?: undefined }
  );

export type SettleResult = RateLimitResult & {
  /** The part of `units` that took effect: a refund never exceeds the usage, and a key owes at most `limit` units. */
  settled: number;
};

export type LimitedKey<Key = string> = {
  /** The key that has reached its limit. */
  key: Key;
  /** The time until a `gcra` is full again, or until the window or period ends. */
  resetMs: number;
  /** The time until a check can succeed. */
  retryAfterMs: number;
};

export type LimitedPage<Key = string> = {
  keys: LimitedKey<Key>[];
  /** Continues the list. `null` on the last page. */
  cursor: string | null;
};

export function rateLimitingApi(service: Service): RateLimitingApi {
  return {
    limiter: (...given) =>
      limiter(service, ...checkArguments("limiter", [anything, limitOptions], given)),
    rateLimit: (...given) =>
      rateLimit(
        service,
        ...checkArguments("rateLimit", [keyRule, policyDefinition, limitOptions], given),
      ),
  };
}

/** Lets the compiler see that an allowed call has a reservation. */
function toReserveResult({
  reservation,
  ...result
}: RateLimitResult & { reservation?: string }): ReserveResult {
  return reservation === undefined
    ? { ...result, allowed: false }
    : { ...result, allowed: true, reservation };
}

const LIMITER = "/rate-limiting/limiter";

function limiter(service: Service, policyInput: LimiterPolicy, defaults?: LimitOptions): Limiter {
  const policy = policyFields(policyInput);
  const remoteDispatch = dispatcher(service);
  const dispatch = hasConstantLimit(policy)
    ? constantDispatcher(policy, placeholderReservation)
    : remoteDispatch;
  const invoke = invoker(dispatch);
  const invokerWithFallback = (fields: () => object) =>
    checkInvoker(service, dispatch, policy, fields);
  return withChecks<Limiter>(LIMITER_SIGNATURES, {
    check(key, options) {
      const [call, fields] = splitOptions(options);
      const body = { ...withDefaults(fields, defaults), policy, key };
      return invokerWithFallback(() => ({}))(`POST ${LIMITER}/check`, { ...call, body });
    },

    reserve(key, cost, options) {
      const [call, fields] = splitOptions(options);
      const body = { ...withDefaults(fields, defaults), policy, key, cost };
      return invokerWithFallback(placeholderReservation)(`POST ${LIMITER}/reserve`, {
        ...call,
        body,
      }).then(toReserveResult);
    },

    settle(key, units, options) {
      const [call, fields] = splitOptions(options);
      const body = { ...fields, policy, key, units };
      return invokerWithFallback(() => ({ settled: 0 }))(`POST ${LIMITER}/settle`, {
        ...call,
        body,
      });
    },

    usage(key, options) {
      return invoke(`POST ${LIMITER}/usage`, {
        ...options,
        body: { policy, key },
      });
    },

    limited(options) {
      const [call, fields] = splitOptions(options);
      return paginate(
        service,
        options,
        (cursor, deadlineMs) =>
          invoke(`POST ${LIMITER}/limited`, {
            ...call,
            deadlineMs,
            body: { ...fields, policy, cursor },
          }),
        (page) => page.keys,
      );
    },

    reset(key, options) {
      // The key may still have a count from another plan. Any finite limit addresses the same counter.
      const body = { policy: withCountableLimit(policy), key };
      return invoker(remoteDispatch)(`POST ${LIMITER}/reset`, { ...options, body });
    },
  });
}

/**
 * Picks the known fields of a policy. Like the middleware, it ignores the app's own fields, such as the price of a
 * plan.
 */
function policyFields(policy: LimiterPolicy) {
  if (typeof policy !== "object" || policy === null) {
    throw new TypeError(
      "kv.limiter takes a policy object. For a stored policy, call kv.rateLimit(name).",
    );
  }
  rejectMisspelledFields(policy);
  const { name, algorithm, limit, windowMs, burst, onError, revision } = policy;
  const { period, timeZone, resetDay } = policy;
  return { name, algorithm, limit, windowMs, burst, period, timeZone, resetDay, onError, revision };
}

const POLICY = "/rate-limiting/policies/{policy}";

function rateLimit(
  service: Service,
  policy: string,
  definition?: ComputedDefinition,
  defaults?: LimitOptions,
): RateLimit {
  const path = { policy };
  const dispatch =
    definition && hasConstantLimit(definition)
      ? constantDispatcher(definition, placeholderReservation)
      : ensureDefinition(service, {
          route: `PUT ${POLICY}`,
          path,
          definition,
          travels: (route) =>
            route === `POST ${POLICY}/check` || route === `POST ${POLICY}/reserve`,
          isOutage: hasFailedOpen,
        });
  const invoke = invoker(dispatch);
  const invokerWithFallback = (fields: () => object) =>
    checkInvoker(service, dispatch, definition, fields);
  return withChecks<RateLimit>(RATE_LIMIT_SIGNATURES, {
    check(key, options) {
      const [call, fields] = splitOptions(options);
      const body = { ...withDefaults(fields, defaults), key };
      return invokerWithFallback(() => ({}))(`POST ${POLICY}/check`, { ...call, path, body });
    },

    reserve(key, cost, options) {
      const [call, fields] = splitOptions(options);
      const body = { ...withDefaults(fields, defaults), key, cost };
      return invokerWithFallback(placeholderReservation)(`POST ${POLICY}/reserve`, {
        ...call,
        path,
        body,
      }).then(toReserveResult);
    },

    settle(key, units, options) {
      const [call, fields] = splitOptions(options);
      const body = { ...fields, key, units };
      return invoke(`POST ${POLICY}/settle`, { ...call, path, body });
    },

    usage(key, options) {
      return fitsInPath(key)
        ? invoke(`GET ${POLICY}/keys/{key}`, { ...options, path: { policy, key } })
        : invoke(`POST ${POLICY}/usage`, { ...options, path, body: { key } });
    },

    limited(options) {
      const [call, query] = splitOptions(options);
      return paginate(
        service,
        options,
        (cursor, deadlineMs) =>
          invoke(`GET ${POLICY}/limited`, {
            ...call,
            deadlineMs,
            path,
            query: { ...query, cursor },
          }),
        (page) => page.keys,
      );
    },

    async reset(key, options) {
      if (fitsInPath(key))
        await invoke(`DELETE ${POLICY}/keys/{key}`, { ...options, path: { policy, key } });
      else await invoke(`POST ${POLICY}/reset`, { ...options, path, body: { key } });
    },
  });
}

/** URL parsers remove `.` and `..`, a lone surrogate cannot be encoded, and servers limit the length of a URL. */
function fitsInPath(key: string): boolean {
  return !/^\.\.?$|[\ud800-\udfff]|^.{513}/su.test(key);
}

function withDefaults<Fields extends LimitOptions>(
  fields: Fields,
  defaults: LimitOptions | undefined,
): Fields {
  return { ...defaults, ...fields, timeoutMs: fields.timeoutMs ?? defaults?.timeoutMs };
}

/** @param fields returns the method's extra result fields for when it fails open */
function checkInvoker(
  service: Service,
  dispatch: Dispatch,
  rule: Pick<RateRule, "limit" | "onError"> | undefined,
  fields: () => object,
): Invoke {
  if (rule?.onError !== "open" || hasConstantLimit(rule)) return invoker(dispatch);
  return invoker(failOpen(service, dispatch, { limit: rule.limit, fields }));
}

/**
 * Returns an ID for a reservation that holds no units. Settling it charges the usage once, as for an expired
 * reservation.
 */
function placeholderReservation(): Pick<ReserveResult, "reservation"> {
  return { reservation: newId() };
}
