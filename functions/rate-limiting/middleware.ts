import type { Context, Env, MiddlewareHandler } from "hono";
import { checkOptions } from "../../shared/client/methods/unknown-options.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { reportMistake } from "../../shared/kernel/report-mistake.ts";
import { traced } from "../../shared/kernel/trace-hook.ts";
import { type AnyEnv, checkCallbacks } from "../http/hono/callbacks.ts";
import { type TenantLookup, tenantLookup } from "../http/tenant-option.ts";
import { honoEnv } from "../runtime/assert-env.ts";
import { warnOfFailure } from "../runtime/log.ts";
import { problemReply } from "../runtime/problem-reply.ts";
import { CHECK_TIMEOUT_MS_MAX, tenantOf } from "./check.ts";
import { clientKey, isUserKey, warnIfUnidentified } from "./client-key.ts";
import type { LimiterContext } from "./context.ts";
import { longestRetryAfterMs } from "./decision.ts";
import {
  type CallerOptions,
  COUNTING_OPTIONS,
  checkCountingOptions,
  identifyCaller,
  inheritedTenant,
  parseUnits,
} from "./http/caller.ts";
import { logRejection } from "./http/log-only.ts";
import { constantDecision, decide, type MiddlewareDecision } from "./http/middleware-decision.ts";
import {
  addHeaders,
  listedPolicies,
  rateLimitedResponse,
  rejectUnknownTenant,
  unavailableResponse,
} from "./http/middleware-response.ts";
import { policyHeader, rateLimitHeaders } from "./http/rate-limit-headers.ts";
import {
  addCharge,
  type RequestCheck,
  recordCharges,
  requestCharges,
  toRequestCheck,
} from "./http/request-charges.ts";
import { withOwnLevels } from "./inline/counter-names.ts";
import { type InlinePolicies, inlinePolicies, parsePolicies } from "./inline/inline-policies.ts";
import { getLimiter } from "./limiter.ts";
import type { Policy } from "./policy.ts";
import { clearUsage, type PolicyCharge, settleCharge } from "./policy-charge.ts";

export interface RateLimitOptions<E extends Env> extends CallerOptions<E> {
  /**
   * The store for this request. Default: the Redis database that `env` names with `UPSTASH_REDIS_REST_URL` and
   * `UPSTASH_REDIS_REST_TOKEN`, or the Durable Objects `LimitCounter`. With both, `RATE_LIMIT_STORE` decides.
   * To use another store, create a limiter once with `createLimiter`, and call its `access()` here.
   */
  readonly access?: ((c: Context<E>) => LimiterContext) | undefined;
  /**
   * Up to 8 policies; with none, every request is allowed. Several must all be `gcra` or `quota`; a request then counts for all of them or for none.
   *
   * A function chooses them for each request, such as by the customer's plan. A caller's usage of a `name` is preserved
   * when `limit` or `burst` change, and also a `gcra`'s `windowMs` or a quota's `timeZone` or `resetDay`. Another
   * `algorithm` or `period`, or another `windowMs` with the remaining algorithms, has a separate count. A `gcra` refills at the old
   * rate until the first request under the new one.
   */
  readonly policies: InlinePolicies | ((c: Context<E>) => InlinePolicies | Promise<InlinePolicies>);
  /**
   * The units that this request consumes, rounded up. Default: 1. A cost of 0 is allowed even when nothing is left. A cost
   * above the smallest `burst` of the policies is never allowed: 422 `cost_too_high`.
   */
  readonly cost?: (c: Context<E>) => number | Promise<number>;
  /**
   * How long a request waits for the store before `onError` decides, from 1 to 9,000 ms. By default an `open` policy waits about
   * three times the round-trip time that this isolate has measured: at least 300 ms, at most 1.6 s, and 1.2 s before the first
   * response. A `closed` policy waits 1.6 s, and on Cloudflare so do the first checks of an outage.
   *
   * A value below the real round-trip time turns an `open` limiter off, so set it only if latency matters more than the limit.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Returns the tenant in which this request is counted, settled and reset, and whose `kv.limiter` reports its usage.
   * It needs the variable `MULTI_TENANT`. If the result is missing or is not a valid name, the response is 400 `bad_name`.
   *
   * Default: for a `user` or an `apiKey`, the tenant of the `session({ tenant })` in front of the limiter. Otherwise `main`,
   * but with the variable, a limit by `user` must name or inherit one. A custom `access` has its own `space`, so it cannot
   * be combined with this option, and inherits no tenant.
   *
   * Each tenant has a full allowance, so return only tenants that exist, and leave the option off limits by address.
   */
  readonly tenant?: (
    c: Context<E>,
  ) => string | null | undefined | Promise<string | null | undefined>;
  /**
   * Tries a limit on live traffic: requests are counted, but none is rejected and no headers are sent, even while the store
   * is unavailable. A caller who would have been rejected is logged, once a minute in each isolate: by address, by user ID,
   * or by the last four characters of `apiKey`. Default: `false`.
   */
  readonly logOnly?: boolean | undefined;
  /** A custom response to a request over the limit. The headers are added to it. */
  readonly onLimited?:
    | ((c: Context<E>, retryAfterMs: number) => Response | Promise<Response>)
    | undefined;
}

/** The middleware, which can also correct what a request was charged. */
export interface RateLimiter<E extends Env> extends MiddlewareHandler<E> {
  /**
   * Corrects the `cost` of a request when you know its actual usage, such as the tokens of a language model. Call it in the
   * route, or after the response with `c.executionCtx.waitUntil`. A refund is available at once. Usage above the
   * `cost` can overdraw the key: further requests are then rejected until the balance recovers.
   *
   * A refund applies to the quota period or window that was charged, so it never adds to the next one.
   *
   * @param units the request's total usage. A fraction is rounded up
   * @returns false if the store was unavailable, now or when the request arrived. Then the `cost` may stand
   * @example
   * const tokens = rateLimit({ policies, cost: () => 1_000 });
   *
   * app.post("/chat", tokens, async (c) => {
   *   const { text, tokensUsed } = await answer(await c.req.text());
   *   await tokens.settle(c, tokensUsed);
   *   return c.text(text);
   * });
   */
  settle(c: Context, units: number): Promise<boolean>;
  /**
   * Clears the usage of this request's `user`. Call it after a correct password, so that only failures count. If the
   * request was counted by its address or API key, only its own cost is refunded. An address or API key is shared by
   * many accounts, so the owner of one account could otherwise keep guessing the passwords of the others.
   *
   * @returns false if the store was unavailable, now or when the request arrived. Then the count may stand
   */
  reset(c: Context): Promise<boolean>;
}

/**
 * Allows a request, or responds with 429 and `Retry-After` if a limit is exceeded. The route then does not run.
 *
 * - It counts by the first of these that is set: `apiKey`, `user`, the address in `CF-Connecting-IP` (IPv6 by its first 64 bits).
 *   It never reads `X-Forwarded-For`, which any caller can write.
 * - While the store is unavailable, each policy's `onError` decides. `open`: the request is allowed after `timeoutMs`, with the header
 *   `Kv-Limiter: fail-open`. `closed`, the default: 503 `limiter_unavailable`. One `closed` policy is enough for a 503,
 *   and so is a wrong Redis token.
 * - It takes one round trip to the store, and none for a caller who is known to be over the limit.
 * - A request counts once under a policy, however many limiters in front of its route have that policy. The highest `cost` applies,
 *   and if one of them rejects it, it costs nothing under that policy. That holds within one Hono app, including its `route()`s.
 *   Behind `mount()`, or any other call with a new `Request`, it counts again.
 * - Responses carry `RateLimit-Policy` and `RateLimit`. A limiter inside another one adds its policies to these lists.
 * - Put it after `cors()`, which handles browser preflight requests, and after authentication. Put it before anything
 *   that reads the body or is slow.
 * - Create it once, outside your handlers. Otherwise a `gcra` in its list starts from zero when its numbers change.
 * - It runs in Node, too. There it ignores `CF-Connecting-IP`, which the caller could write, so set `address`.
 *
 * During a flood, an isolate rejects an exhausted key from memory for up to a second, and then sends only as many checks
 * as could succeed by now.
 *
 * @throws when an option is wrong; a function that returns a wrong caller, `cost` or `policies` makes that request a 500
 * @example
 * import { Hono } from "hono";
 * import { rateLimit } from "edge-kv-patterns/rate-limiting";
 *
 * const app = new Hono();
 *
 * app.use(
 *   "/api/*",
 *   rateLimit({
 *     policies: [
 *       { name: "burst", algorithm: "gcra", limit: 20, windowMs: 1_000, burst: 20, onError: "open" },
 *       {
 *         name: "daily",
 *         algorithm: "gcra",
 *         limit: 10_000,
 *         windowMs: 86_400_000,
 *         burst: 500,
 *         onError: "open",
 *       },
 *     ],
 *   }),
 * );
 */
export function rateLimit<E extends Env = AnyEnv>(options: RateLimitOptions<E>): RateLimiter<E> {
  const { timeoutMs, logOnly = false } = options;
  if (typeof logOnly !== "boolean")
    throw reportMistake(new TypeError("rateLimit: `logOnly` must be true or false"));
  checkTimeout(timeoutMs);
  const { access, cost = () => 1 } = options;
  checkCountingOptions(options);
  checkCallbacks(options, ["access", "onLimited"]);
  checkOptions("rateLimit", options, OPTIONS);
  const findTenant = tenantSource(options);
  const getPolicies = policySource(options);
  const charges = new WeakMap<Context, RequestCharge>();
  const countedRequests = new WeakSet<Context>();
  const inlineContext = (c: Context<E>, tenant: string | undefined): LimiterContext => {
    const baseContext = access ? access(c) : getLimiter(honoEnv(c)).access(timeoutMs, tenant);
    return {
      ...baseContext,
      space: { ...baseContext.space, isInline: true },
      timeoutMs: timeoutMs ?? baseContext.timeoutMs,
    };
  };
  const limiter: MiddlewareHandler<E> = async (c, next) => {
    if (countedRequests.has(c)) return await next();
    countedRequests.add(c);
    const ownTenant = findTenant && (await findTenant(honoEnv(c), c));
    if (ownTenant === null) return logOnly ? await next() : rejectUnknownTenant(c);
    const caller = await identifyCaller(c, options);
    const tenant = ownTenant ?? (access ? undefined : inheritedTenant(c, caller));
    if (tenant === null) return logOnly ? await next() : rejectUnknownTenant(c);
    const key = clientKey(caller);
    const given = await getPolicies(c);
    const policies = logOnly
      ? given.map((policy) => withOwnLevels({ ...policy, onError: "open" }))
      : given;
    const units = parseUnits("cost", await cost(c));
    const constant = constantDecision(policies);
    if (!constant) warnIfUnidentified(caller);
    let sentAtMs = 0;
    let checks: readonly RequestCheck[] = [];
    const prepare = () => {
      const context = inlineContext(c, tenant);
      sentAtMs = Math.floor(context.attempts.clock());
      checks = policies.map((policy) => toRequestCheck(c, context, { policy, key, cost: units }));
      return { context, checks };
    };
    const decision = constant ?? (await decide(c, prepare, logOnly));
    const isCharged = decision?.kind === "judged" && decision.allowed;
    const results = isCharged ? decision.results : [];
    const byPolicy = checks.slice(0, results.length).map((check, i) => {
      const resetAtMs = sentAtMs + (results[i]?.verdict.resetMs ?? 0);
      return addCharge(check, resetAtMs);
    });
    const charged = byPolicy.flatMap(
      (charge, i) => checks[i]?.ids.map((id) => [id, charge] as const) ?? [],
    );
    if (isCharged) charges.set(c, { byPolicy, key, access: () => inlineContext(c, tenant) });
    const isAllowed = isCharged || decision?.kind === "let_pass";
    const forgetCounters = recordCharges(c, charged);
    if (logOnly) {
      if (decision && !isAllowed) logRejection(decision, { policies, key, tenant });
      return await next().finally(forgetCounters);
    }
    try {
      if (isAllowed) await next();
      else {
        // Without a decision, the store is unavailable, and a refund would only delay the response.
        if (decision !== null && requestCharges(c).size > 0) {
          const byPolicy = (constant ? prepare().checks : checks).flatMap(
            ({ outer }) => outer ?? [],
          );
          await refund({ byPolicy, key, access: () => inlineContext(c, tenant) });
        }
        await rejectRequest(c, decision, options.onLimited);
      }
    } finally {
      forgetCounters();
      const listed = listedPolicies(c);
      const headers =
        decision === null || decision.kind === "cost_too_high"
          ? policyHeader(policies, listed)
          : rateLimitHeaders(decision, listed);
      addHeaders(c, headers);
    }
  };
  const settle: RateLimiter<E>["settle"] = async (c, used) => {
    const charge = charges.get(c);
    if (charge === undefined) return false;
    const units = parseUnits("units", used);
    if (charge.byPolicy.every((charged) => charged.units === units)) return true;
    const isSettled = await correctAll(charge, (context, charged) =>
      settleCharge(context, charged, units),
    );
    if (!isSettled) charges.delete(c);
    return isSettled;
  };
  const reset: RateLimiter<E>["reset"] = async (c) => {
    const charge = charges.get(c);
    if (!charge?.byPolicy.length || !isUserKey(charge.key)) return await settle(c, 0);
    const isCleared = await correctAll(charge, clearUsage);
    if (!isCleared) charges.delete(c);
    return isCleared;
  };
  return Object.assign(limiter, { settle, reset });
}

function checkTimeout(timeoutMs: number | undefined): void {
  if (timeoutMs === undefined) return;
  if (typeof timeoutMs === "number" && timeoutMs >= 1 && timeoutMs <= CHECK_TIMEOUT_MS_MAX) return;
  throw reportMistake(
    new RangeError(
      `\`timeoutMs\` must be a number from 1 to ${CHECK_TIMEOUT_MS_MAX}, not ${String(timeoutMs)}`,
    ),
  );
}

/** A fixed list is validated once, when the limiter is created. */
function policySource<E extends Env>({
  policies,
  access,
}: RateLimitOptions<E>): (c: Context<E>) => readonly Policy[] | Promise<readonly Policy[]> {
  if (typeof policies === "function") return async (c) => parsePolicies(await policies(c));
  const fixedPolicies = inlinePolicies(policies, access !== undefined);
  return () => fixedPolicies;
}

function tenantSource<E extends Env>(
  options: RateLimitOptions<E>,
): TenantLookup<[Context<E>]> | undefined {
  const findTenant = tenantLookup("rateLimit", options);
  if (findTenant === undefined || options.access === undefined) return findTenant;
  throw reportMistake(
    new TypeError(
      "rateLimit: `tenant` cannot be combined with `access`, which chooses where to count. Include the tenant in `user`, or in the `space` of your limiter.",
    ),
  );
}

const OPTIONS = [
  "policies",
  "timeoutMs",
  "tenant",
  "access",
  "onLimited",
  "logOnly",
  ...COUNTING_OPTIONS,
];

/** What a request was charged. */
interface RequestCharge {
  readonly byPolicy: readonly PolicyCharge[];
  readonly key: string;
  readonly access: () => LimiterContext;
}

/** Corrects the charge of each policy. Returns false if the store was unavailable. */
async function correctAll(
  { byPolicy, access }: RequestCharge,
  correct: (context: LimiterContext, charge: PolicyCharge) => Promise<void>,
): Promise<boolean> {
  let tenant: string | undefined;
  try {
    await traced("rate-limiting.middleware-settle", async () => {
      const limiter = access();
      tenant = tenantOf(limiter);
      await Promise.all(byPolicy.map((charge) => correct(limiter, charge)));
      return undefined;
    });
    return true;
  } catch (error) {
    if (!(error instanceof UpstreamError)) throw error;
    warnOfFailure(
      "rate-limiting: a settlement failed, so the original cost may still apply",
      error,
      tenant,
    );
    return false;
  }
}

/** Gives back what outer limiters have charged a rejected request under the same policies. */
async function refund(charge: RequestCharge): Promise<void> {
  if (charge.byPolicy.length === 0) return;
  await correctAll(charge, (context, charged) => settleCharge(context, charged, 0));
}

/** Sets the error response for a request that does not reach the route. */
async function rejectRequest<E extends Env>(
  c: Context<E>,
  decision: Exclude<MiddlewareDecision, { kind: "let_pass" }>,
  onLimited: RateLimitOptions<E>["onLimited"],
): Promise<void> {
  // Hono copies the headers of outer middleware to a response that replaces `c.res`, but only if `c.res` was read.
  void c.res;
  if (decision === null) c.res = unavailableResponse(c);
  else if (decision.kind === "cost_too_high") c.res = costTooHighResponse(c);
  else {
    const retryAfterMs = longestRetryAfterMs(decision.results);
    c.res = (await onLimited?.(c, retryAfterMs)) ?? rateLimitedResponse(c, retryAfterMs);
  }
}

function costTooHighResponse(c: Context): Response {
  return problemReply(c, {
    status: 422,
    code: "cost_too_high",
    title: "Cost too high",
    detail: "This request costs more than the rate limit allows at once. Send a smaller request.",
  });
}
