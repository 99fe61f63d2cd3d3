/**
 * @module
 * What the limiters in front of a route have charged its request. Hono runs the `use()` of every router under a path, so
 * two routers that each create a limiter for the app's one policy both see the request.
 */
import type { Context } from "hono";
import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import type { Check } from "../check.ts";
import type { LimiterContext } from "../context.ts";
import { isGcra } from "../policy.ts";
import type { PolicyCharge } from "../policy-charge.ts";

/** By everything that selects a counter, including the caller. The SDK of Upstash has no charge that could be shared. */
type Charges = Map<string, PolicyCharge | undefined>;

/** Listed under both the context and the request: a middleware may replace the request, and an inner app has its own context. */
const byRequest = /* @__PURE__ */ isolateWide(
  "request-charges@1",
  () => new WeakMap<Context | Request, Charges>(),
);

export function requestCharges(c: Context): Charges {
  const charges: Charges = byRequest.get(c) ?? byRequest.get(c.req.raw) ?? new Map();
  byRequest.set(c, charges).set(c.req.raw, charges);
  return charges;
}

/** Records a middleware's charges, and returns the function to call when it ends, because a test may send a request again. */
export function recordCharges(
  c: Context,
  entries: readonly (readonly [id: string, charge?: PolicyCharge])[],
): () => void {
  const charges = requestCharges(c);
  const added = entries.filter(([id]) => !charges.has(id));
  for (const [id, charge] of added) charges.set(id, charge);
  return () => {
    for (const [id] of added) charges.delete(id);
  };
}

export interface RequestCheck extends Check {
  /** Everything that selects the counter. Checks that have an ID in common share it. */
  readonly ids: readonly string[];
  /** What a limiter in front of this one has charged to that counter. */
  readonly outer: PolicyCharge | undefined;
}

/** Lowers a check's cost by what the request has already paid. It is still sent, because its limit may be lower. */
export function toRequestCheck(
  c: Context,
  { store, databaseUrl, space }: LimiterContext,
  { policy, key, cost }: Check,
): RequestCheck {
  const location = [store.dependency, databaseUrl, space.instance, space.tenant];
  // Two `gcra` policies share a level only if they start it under one name, or drain it at one rate.
  const { counter, levelNames, limit, windowMs } = policy;
  const variants = isGcra(policy) ? [levelNames?.[0], [limit, windowMs]] : [null];
  const ids = variants.map((variant) => JSON.stringify([location, counter, variant, key]));
  const outer = ids.map((id) => requestCharges(c).get(id)).find((charge) => charge !== undefined);
  return { ids, outer, policy, key, cost: Math.max(0, cost - (outer?.units ?? 0)) };
}

/** Returns the request's charge after an allowed check. Limiters with one counter share it, so either can settle it. */
export function addCharge(
  { outer, policy, key, cost }: RequestCheck,
  resetAtMs: number,
): PolicyCharge {
  if (outer === undefined) return { policy, key, units: cost, finalUnits: 0, resetAtMs };
  outer.units += cost;
  return outer;
}
