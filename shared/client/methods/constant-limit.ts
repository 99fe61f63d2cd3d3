/**
 * @module
 * Limits of 0 and `Infinity`, as in a table of plans. They have nothing to count, so no request is sent.
 */
import type { Answer } from "../response.ts";
import type { Route } from "../routes.ts";
import type { Dispatch } from "./invoke.ts";

interface Rule {
  readonly limit: number;
  readonly windowMs?: number | undefined;
  readonly period?: keyof typeof PERIOD_DAYS | undefined;
}

const PERIOD_DAYS = { day: 1, week: 7, month: 30 };

export function isConstant(rule: Rule | undefined): boolean {
  return rule?.limit === 0 || rule?.limit === Number.POSITIVE_INFINITY;
}

/** @param reservation returns the field of an allowed reservation */
export function constantDispatcher(
  { limit, windowMs, period = "day" }: Rule,
  reservation: () => object,
): Dispatch {
  const allowed = limit > 0;
  // No wait helps, but a caller that retries should not do so at once.
  const waitMs = allowed ? 0 : (windowMs ?? PERIOD_DAYS[period] * 86_400_000);
  const result = { allowed, limit, remaining: limit, resetMs: waitMs, retryAfterMs: waitMs };
  const answerTo = (route: Route): Answer => {
    if (route.endsWith("/limited")) return { data: { keys: [], cursor: null } };
    if (route.endsWith("/settle")) return { data: { ...result, settled: 0 } };
    return { data: { ...result, ...(allowed && route.endsWith("/reserve") && reservation()) } };
  };
  return async (route, { signal }) => {
    signal?.throwIfAborted();
    return answerTo(route);
  };
}
