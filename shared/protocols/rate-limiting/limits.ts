/**
 * @module
 * What the middleware and the client decide without a store. A limit of 0 or `Infinity`, as in a table of plans, is constant:
 * it has nothing to count.
 */

const DAY_MS = 86_400_000;

/** The maximum length of a quota's period, except for one in which clocks are set back. */
export const PERIOD_MS = { day: DAY_MS, week: 7 * DAY_MS, month: 31 * DAY_MS };

export function isConstant(rule: { readonly limit: number } | undefined): boolean {
  return rule?.limit === 0 || rule?.limit === Number.POSITIVE_INFINITY;
}

/** The result of every check against a constant limit. */
export function constantResult({ limit, windowMs }: { limit: number; windowMs: number }) {
  const allowed = limit > 0;
  // No wait helps, but a caller that retries should not do so at once.
  const waitMs = allowed ? 0 : windowMs;
  return { allowed, limit, remaining: limit, resetMs: waitMs, retryAfterMs: waitMs };
}

/** Replaces a constant limit with one that a store accepts, so that the rule can be validated and its counts can be found. */
export function countable<Rule extends { readonly limit: number }>(rule: Rule): Rule {
  return isConstant(rule) ? { ...rule, limit: 1, burst: undefined } : rule;
}
