/**
 * @module
 * Runs the middleware's check, and reports it to monitoring, tracing and the log.
 */
import type { Context } from "hono";
import { assert } from "../../../shared/kernel/assert.ts";
import { UpstreamError } from "../../../shared/kernel/errors.ts";
import { traced } from "../../../shared/kernel/trace-hook.ts";
import {
  constantResult,
  hasConstantLimit,
} from "../../../shared/protocols/rate-limiting/limits.ts";
import { runMonitored } from "../../http/hono/monitoring-hook.ts";
import { warnOfFailure } from "../../runtime/log.ts";
import { NotConfigured } from "../../runtime/not-configured.ts";
import { type Check, check, type Decision, type InvalidCheck, tenantOf } from "../check.ts";
import type { LimiterContext } from "../context.ts";
import type { Policy } from "../policy.ts";

const CHECK_OPERATION = "rate-limiting.middleware";

/** Null if the store is unavailable and a policy is `closed`. */
export type MiddlewareDecision = Decision | Extract<InvalidCheck, { kind: "cost_too_high" }> | null;

/** Decides without the store if there is no policy, or if a policy has a limit of 0. Returns null otherwise. */
export function constantDecision(policies: readonly Policy[]): Decision | null {
  const results = policies
    .filter(hasConstantLimit)
    .map((policy) => ({ policy, verdict: constantResult(policy) }));
  const allowed = policies.length === 0;
  return allowed || results.length > 0 ? { kind: "judged", allowed, results } : null;
}

export async function decide(
  c: Context,
  prepare: () => { readonly context: LimiterContext; readonly checks: readonly Check[] },
  logOnly: boolean,
): Promise<MiddlewareDecision> {
  const labels: { readonly operation: string; tenant?: string | undefined } = {
    operation: CHECK_OPERATION,
  };
  let hasStoreReplied = false;
  const onStoreReply = () => {
    hasStoreReplied = true;
  };
  // Building the context can fail too, so it is part of the monitored work.
  const runCheck = () => {
    const { context, checks } = prepare();
    labels.tenant = tenantOf(context);
    return check(context, checks, { onStoreReply });
  };
  try {
    const decision = await runMonitored(
      c,
      labels,
      () => traced(CHECK_OPERATION, runCheck),
      () => !hasStoreReplied,
    );
    const { kind } = decision;
    assert(
      kind === "judged" || kind === "let_pass" || kind === "cost_too_high",
      "policies were checked",
    );
    return decision;
  } catch (error) {
    // The limiter has logged what it lacks.
    if (logOnly && error instanceof NotConfigured) return null;
    if (!(error instanceof UpstreamError)) throw error;
    warnOfFailure(
      `rate-limiting: a check failed, so the request is ${logOnly ? "not counted" : "rejected with 503"}`,
      error,
      labels.tenant,
    );
    return null;
  }
}
