/**
 * @module
 * Rate limit decisions that the middleware and the client make without a store. A limit of 0 or `Infinity`, which is
 * common in a table of pricing plans, is called constant: it always gives the same result, so nothing needs to be
 * counted.
 */

const DAY_MS = 86_400_000;

/** The maximum length of each quota period. A period in which daylight saving time ends can be longer. */
export const PERIOD_MS = { day: DAY_MS, week: 7 * DAY_MS, month: 31 * DAY_MS };

export function hasConstantLimit(rule: { readonly limit: number } | undefined): boolean {
  return rule?.limit === 0 || rule?.limit === Number.POSITIVE_INFINITY;
}

/** The result of every check against a constant limit. */
export function constantResult({ limit, windowMs }: { limit: number; windowMs: number }) {
  const allowed = limit > 0;
  // A limit of 0 never allows a request, however long the caller waits. Report one window anyway, so that callers do
  // not retry immediately.
  const waitMs = allowed ? 0 : windowMs;
  return { allowed, limit, remaining: limit, resetMs: waitMs, retryAfterMs: waitMs };
}

/**
 * Replaces a constant limit with a limit that the stores accept, so that the rule can be validated and its existing
 * counts can be looked up.
 */
export function withCountableLimit<Rule extends { readonly limit: number }>(rule: Rule): Rule {
  return hasConstantLimit(rule) ? { ...rule, limit: 1, burst: undefined } : rule;
}
