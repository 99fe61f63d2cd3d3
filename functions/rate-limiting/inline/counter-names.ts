/**
 * @module
 * Names the counters of an inline policy. Two limiters with the same name and different limits, such as copies of an
 * example, must not charge each other's callers. The first limiter therefore counts under the plain name, even when a
 * deployment changes its limits. The others count under their name and limits.
 *
 * If a deployment changes which limiter is first, the new first one starts from zero: levels record the limits that
 * they were counted under, and the store is sent the limits of the other limiters.
 *
 * The same limiter must be first in every isolate. Modules load in the same order everywhere, but requests arrive in
 * any order, so a limiter that is created inside a request is never the first.
 */

import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { isGlobalScope } from "../../runtime/is-global-scope.ts";
import { hasLevels, isGcra, type Policy, type PolicyDefinition } from "../policy.ts";

interface FirstPolicy {
  readonly numbers: string;
  readonly resetDay?: number | undefined;
  /** The limit, window and burst of each later policy with the same name. */
  readonly others: Set<string>;
  isWarned: boolean;
}

const firstPolicies = /* @__PURE__ */ isolateWide(
  "first-policies@1",
  () => new Map<string, FirstPolicy>(),
);

/**
 * The maximum number of registered policy names. Only an app that generates names exceeds it, and its further policies
 * count under their plain name.
 */
const FIRST_POLICIES_MAX = 1_000;
const OTHER_LIMITS_MAX = 16;

/**
 * @param store distinguishes limiters that count in different stores
 * @returns in `counter`, either the policy's name or a string with spaces, which cannot be a policy name
 */
export function assignCounter(
  name: string,
  definition: PolicyDefinition,
  store: string,
): Pick<Policy, "counter" | "others"> {
  const numbers = formatLimits(definition);
  const key = registryKey(name, definition, store);
  const first = firstPolicies.get(key);
  if (first === undefined && isGlobalScope()) {
    const others = new Set<string>();
    if (firstPolicies.size < FIRST_POLICIES_MAX)
      firstPolicies.set(key, { numbers, resetDay: definition.resetDay, others, isWarned: false });
    return { counter: name, others };
  }
  if (first?.numbers === numbers) return { counter: name, others: first.others };
  const { limit, windowMs, burst } = definition;
  if (first && first.others.size < OTHER_LIMITS_MAX)
    first.others.add(`${limit} ${windowMs} ${burst}`);
  if (first?.isWarned === false) {
    first.isWarned = true;
    console.warn(
      `rateLimit: two policies with different numbers are called "${name}". Each counts for itself. Give one of them another name.`,
    );
  }
  return { counter: `${name} ${numbers}` };
}

/**
 * Adapts a policy that comes from the middleware's policy function or from `kv.limiter`. Its counter name omits the
 * limit and burst, so that usage survives a change of plan. The name includes the window, except for `gcra`, which can
 * convert usage to another window. The revision is always 1, or a plan with a higher revision would keep applying after
 * the customer has left it.
 */
export function perCallPolicy(policy: Policy): Policy {
  const counter = `${policy.name} ${policy.algorithm}/${isGcra(policy) ? "" : policy.windowMs}`;
  return { ...policy, revision: 1, counter, isPerCall: true };
}

/**
 * Returns the policy under each counter name that the middleware may use for it: the name for a policy function, for
 * the first list with this policy name, and for any later list. The policy alone does not reveal which one applies.
 */
export function possibleCounters(policy: Policy): readonly Policy[] {
  const nameWithLimits = `${policy.name} ${formatLimits(policy)}`;
  return [perCallPolicy(policy), policy, { ...policy, counter: nameWithLimits }];
}

/** Whether a middleware in this isolate has a policy of this name and kind in a list. */
export function isInMiddlewareList(policy: Policy): boolean {
  return firstPolicies.has(registryKey(policy.name, policy, "env"));
}

/** The policies that middleware in this isolate has in lists, each as `<name> <numbers>` and any `resetDay`. */
export function declaredCounters(): string[] {
  return [...firstPolicies].flatMap(([key, { numbers, resetDay }]) => {
    const [store, , name] = key.split(" ");
    return store === "env" ? [`${name} ${numbers}${resetDay ? ` ${resetDay}` : ""}`] : [];
  });
}

function registryKey(name: string, definition: PolicyDefinition, store: string): string {
  return `${store} ${hasLevels(definition) ? definition.algorithm : "window"} ${name}`;
}

/**
 * Formats the settings that go into a counter name. It omits `onError` and `resetDay`, because policies that differ
 * only in those share their counters.
 */
function formatLimits({ algorithm, limit, windowMs, burst, timeZone }: PolicyDefinition): string {
  return [algorithm, limit, windowMs, burst, ...(timeZone === undefined ? [] : [timeZone])].join(
    " ",
  );
}
