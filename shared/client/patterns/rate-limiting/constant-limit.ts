/**
 * @module
 * Handles limits of 0 and `Infinity`, which are common in a table of plans. There is nothing to count, so no request is
 * sent.
 */
import { constantResult, PERIOD_MS } from "../../../protocols/rate-limiting/limits.ts";
import type { ApiResult } from "../../call/response.ts";
import type { Route } from "../../call/routes.ts";
import type { Dispatch } from "../../methods/invoke.ts";

interface Rule {
  readonly limit: number;
  readonly windowMs?: number | undefined;
  readonly period?: keyof typeof PERIOD_MS | undefined;
}

/** @param reservation returns the `reservation` field for an allowed `reserve` call */
export function constantDispatcher(
  { limit, windowMs, period = "day" }: Rule,
  reservation: () => object,
): Dispatch {
  const result = constantResult({ limit, windowMs: windowMs ?? PERIOD_MS[period] });
  const resultFor = (route: Route): ApiResult => {
    if (route.endsWith("/limited")) return { data: { keys: [], cursor: null } };
    if (route.endsWith("/settle")) return { data: { ...result, settled: 0 } };
    return {
      data: { ...result, ...(result.allowed && route.endsWith("/reserve") && reservation()) },
    };
  };
  return async (route, { signal }) => {
    signal?.throwIfAborted();
    return resultFor(route);
  };
}
