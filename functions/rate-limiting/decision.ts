import type { CheckResult } from "../../shared/protocols/rate-limiting/store-operations.ts";
import type { PolicyDefinition } from "./policy.ts";

export type { CheckResult };

/** A policy and its verdict: what headers and bodies are made of. */
export interface Judged {
  readonly policy: { readonly name: string } & Pick<
    PolicyDefinition,
    "algorithm" | "limit" | "windowMs" | "burst"
  >;
  readonly verdict: CheckResult;
}

/** How long until all of them may pass together. */
export function retryAfterMsOf(judged: readonly Judged[]): number {
  return judged.reduce((longest, { verdict }) => Math.max(longest, verdict.retryAfterMs), 0);
}
