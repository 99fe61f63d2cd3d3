/**
 * @module
 * Names the counters of an inline policy. Two limiters that an app creates with the same name and different limits,
 * such as copies of an example, must not charge each other's callers. So the first keeps the name, even when its limits
 * change with a new deployment, and the others count by name and limits.
 *
 * When a deployment puts another one first, that one starts from zero: levels record the limits they were counted
 * under, and the store is given the limits of the others.
 *
 * The first must be the same one in every isolate. Modules are loaded in one order everywhere, but requests arrive in
 * any order. So a limiter that is created inside a request is never the first.
 */

import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { isStarting } from "../../runtime/is-global-scope.ts";
import { hasLevels, isGcra, type Policy, type PolicyDefinition } from "../policy.ts";

interface First {
  readonly numbers: string;
  /** Limit, window and burst of the others. */
  readonly others: Set<string>;
  isWarned: boolean;
}

const firsts = /* @__PURE__ */ isolateWide("first-policies@1", () => new Map<string, First>());

/** Only a program that makes up names has more. They count by the name alone. */
const FIRSTS_MAX = 1_000;
const OTHERS_MAX = 16;

/**
 * @param store tells apart limiters that count in different places
 * @returns as `counter` the name, or a text with spaces, which is no name of a policy
 */
export function counterOf(
  name: string,
  definition: PolicyDefinition,
  store: string,
): Pick<Policy, "counter" | "others"> {
  const numbers = numbersOf(definition);
  const key = registryKey(name, definition, store);
  const first = firsts.get(key);
  if (first === undefined && isStarting()) {
    const others = new Set<string>();
    if (firsts.size < FIRSTS_MAX) firsts.set(key, { numbers, others, isWarned: false });
    return { counter: name, others };
  }
  if (first?.numbers === numbers) return { counter: name, others: first.others };
  const { limit, windowMs, burst } = definition;
  if (first && first.others.size < OTHERS_MAX) first.others.add(`${limit} ${windowMs} ${burst}`);
  if (first?.isWarned === false) {
    first.isWarned = true;
    console.warn(
      `rateLimit: two policies with different numbers are called "${name}". Each counts for itself. Give one of them another name.`,
    );
  }
  return { counter: `${name} ${numbers}` };
}

/**
 * The policy as a function of the middleware or `kv.limiter` applies it. Its counters are named without limit and burst, so
 * usage survives a change of plan. Only `gcra` can convert usage to another window. The revision is always 1, or a plan with a
 * higher one would keep applying after the customer has left it.
 */
export function perCallPolicy(policy: Policy): Policy {
  const counter = `${policy.name} ${policy.algorithm}/${isGcra(policy) ? "" : policy.windowMs}`;
  return { ...policy, revision: 1, counter, isPerCall: true };
}

/**
 * The policy under each name that the middleware may count it by: from a function, as the first list with its name, and as
 * any other list. Code that has only the policy cannot know which one applies.
 */
export function possibleCounters(policy: Policy): readonly Policy[] {
  const numbered = `${policy.name} ${numbersOf(policy)}`;
  return [perCallPolicy(policy), policy, { ...policy, counter: numbered }];
}

/** Whether a middleware in this isolate has a policy of this name and kind in a list. */
export function isInList(policy: Policy): boolean {
  return firsts.has(registryKey(policy.name, policy, "env"));
}

/** The policies that middleware in this isolate has in lists, each as `<name> <numbers>`. */
export function declaredCounters(): string[] {
  return [...firsts].flatMap(([key, { numbers }]) => {
    const [store, , name] = key.split(" ");
    return store === "env" ? [`${name} ${numbers}`] : [];
  });
}

function registryKey(name: string, definition: PolicyDefinition, store: string): string {
  return `${store} ${hasLevels(definition) ? definition.algorithm : "window"} ${name}`;
}

/** What `onError` says is no reason to count apart. */
function numbersOf({ algorithm, limit, windowMs, burst, timeZone }: PolicyDefinition): string {
  return [algorithm, limit, windowMs, burst, ...(timeZone === undefined ? [] : [timeZone])].join(
    " ",
  );
}
