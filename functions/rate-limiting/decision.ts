import type { CheckResult } from "../../shared/protocols/rate-limiting/store-operations.ts";
import type { PolicyDefinition } from "./policy.ts";

export type { CheckResult };

/** A policy and the result of its check. Response headers and bodies are built from these. */
export interface PolicyResult {
  readonly policy: { readonly name: string } & Pick<
    PolicyDefinition,
    "algorithm" | "limit" | "windowMs" | "burst" | "timeZone" | "resetDay"
  >;
  readonly verdict: CheckResult;
}

/** Returns the time until all of the checks can be allowed together. */
export function longestRetryAfterMs(results: readonly PolicyResult[]): number {
  return results.reduce((longest, { verdict }) => Math.max(longest, verdict.retryAfterMs), 0);
}
