/**
 * @module
 * The log of a limiter with `logOnly`. It is the only log that names callers, which its option asks for.
 */
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { tenantNote } from "../../../shared/kernel/tenant-names.ts";
import { PLATFORM } from "../../runtime/main-redis.ts";
import type { Policy } from "../policy.ts";
import type { MiddlewareDecision } from "./middleware-decision.ts";

/** A flood from one caller takes one line a minute. */
const logged = /* @__PURE__ */ boundedCache<true>({ entriesMax: 1_000, ttlMs: 60_000 });

const KEY_LENGTH_MAX = 100;

interface Rejected {
  readonly policies: readonly Policy[];
  readonly key: string;
  readonly tenant: string | undefined;
}

export function logRejection(
  decision: MiddlewareDecision,
  { policies, key, tenant }: Rejected,
): void {
  const exceeded = policies.filter(({ name }, i) =>
    decision?.kind === "judged"
      ? decision.results.some(({ policy, verdict }) => policy.name === name && !verdict.allowed)
      : decision?.kind === "cost_too_high" && decision.checkIndex === i,
  );
  // An app may count by the secret itself, instead of its ID.
  const caller = key.startsWith("key:")
    ? `key:…${key.slice(4).slice(-4)}`
    : key.slice(0, KEY_LENGTH_MAX);
  const names = exceeded.map(({ name }) => `"${name}"`).join(" and ");
  const line = `rateLimit: ${names} would have rejected ${JSON.stringify(caller)}${tenantNote(tenant)}`;
  if (logged.get(line, PLATFORM.clock())) return;
  logged.set(line, true, PLATFORM.clock());
  console.warn(line);
}
