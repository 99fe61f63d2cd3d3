/**
 * @module
 * A decision as headers: `RateLimit-Policy`, `RateLimit` (structured-field lists, RFC 9651) and `Retry-After` (RFC 9110
 * section 10.2.3). Seconds are rounded up, so that a caller who waits that long is never too early.
 *
 * Of draft-ietf-httpapi-ratelimit-headers two versions are in use. An item of `RateLimit` has the parameters `r` and `t` in draft 10,
 * `a` and `w` in draft 12. Both let clients ignore other parameters, so an item has all four.
 */
import type { Decision } from "../check.ts";
import { type Judged, retryAfterMsOf } from "../decision.ts";
import { isGcra } from "../policy.ts";

/** Says that a request passed because the store did not answer. */
const LIMITER_HEADER = "Kv-Limiter";

/** Headers that hold one item for each policy. */
export const LISTS: ReadonlySet<string> = new Set(["RateLimit-Policy", "RateLimit"]);

/** @param told the policies that the reply names already. Those of this decision are added */
export function rateLimitHeaders(
  decision: Decision,
  told: Set<string> = new Set(),
): Readonly<Record<string, string>> {
  if (decision.kind === "let_pass") {
    return { ...policyHeader(decision.policies, told), [LIMITER_HEADER]: "fail-open" };
  }
  const { allowed, judged } = decision;
  const shown = strictest(judged).filter(({ policy }) => !told.has(identifierOf(policy)));
  const policies = shown.map(({ policy }) => policy);
  return {
    ...policyHeader(policies, told),
    ...(shown.length === 0 ? {} : { RateLimit: shown.map(limit).join(", ") }),
    ...(allowed ? {} : { "Retry-After": String(seconds(retryAfterMsOf(judged))) }),
  };
}

/** What is known without a decision. The name of a policy has no character that must be escaped in a structured field. */
export function policyHeader(
  all: readonly Judged["policy"][],
  told: Set<string> = new Set(),
): Readonly<Record<string, string>> {
  const items: string[] = [];
  for (const policy of all) {
    if (told.has(identifierOf(policy))) continue;
    told.add(identifierOf(policy));
    items.push(`"${policy.name}";q=${policy.limit};w=${seconds(policy.windowMs)}`);
  }
  return items.length === 0 ? {} : { "RateLimit-Policy": items.join(", ") };
}

/** A list names no policy twice, and "Api" is the same as "api" (draft 12, section 2.1). */
function identifierOf({ name }: Pick<Judged["policy"], "name">): string {
  return name.toLowerCase();
}

/** One verdict of each policy: a check may ask for several keys. */
function strictest(judged: readonly Judged[]): readonly Judged[] {
  const byName = new Map<string, Judged>();
  for (const one of judged) {
    const name = identifierOf(one.policy);
    const { retryAfterMs = -1, remaining = 0 } = byName.get(name)?.verdict ?? {};
    const { verdict } = one;
    const isStricter =
      verdict.retryAfterMs > retryAfterMs ||
      (verdict.retryAfterMs === retryAfterMs && verdict.remaining < remaining);
    if (isStricter) byName.set(name, one);
  }
  return [...byName.values()];
}

function limit({ policy, verdict }: Judged): string {
  const left = verdict.remaining;
  const untilMore = seconds(
    verdict.allowed ? moreAfterMs({ policy, verdict }) : verdict.retryAfterMs,
  );
  return `"${policy.name}";r=${left};t=${untilMore};a=${left};w=${untilMore}`;
}

/** Until more units may pass than now. With `gcra` one unit comes back after the other, else all come together. */
function moreAfterMs({ policy, verdict: { remaining, resetMs } }: Judged): number {
  if (!isGcra(policy)) return resetMs;
  const { limit, windowMs, burst } = policy;
  return Math.max(0, resetMs - (Math.max(0, burst - remaining - 1) * windowMs) / limit);
}

function seconds(ms: number): number {
  return Math.ceil(ms / 1_000);
}
