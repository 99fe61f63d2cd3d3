/**
 * @module
 * Names the counters of inline policies. A policy's name identifies its count, in a list, in a function and in `kv.limiter`.
 *
 * Up to 0.16.0, these stored a `gcra`'s or a quota's level under different names, and quotas outlive a release. A check
 * therefore reads all of those names, in one command, and continues the level where it finds it. Nothing is moved, so a
 * gradual deploy or a rollback refills nothing either.
 *
 * A `gcra` continues a level under one of its other names only if that level drains at the same rate. So a generous list
 * or function cannot empty the level of a strict list with its name.
 */

import { isolateWide } from "../../../shared/kernel/isolate-wide.ts";
import { reportMistake } from "../../../shared/kernel/report-mistake.ts";
import { isGlobalScope } from "../../runtime/is-global-scope.ts";
import { hasLevels, isGcra, type Policy } from "../policy.ts";

/**
 * Gives a policy its counter. The name omits the limit and burst, so that usage survives a change of plan, and includes the
 * window, except for `gcra`, which can convert usage to another window. The policy in the code always applies, so it has
 * no revision of its own.
 */
export function withCounter(policy: Policy): Policy {
  const { name, algorithm, windowMs } = policy;
  const counter = `${name} ${algorithm}/${isGcra(policy) ? "" : windowMs}`;
  const levelNames = hasLevels(policy) ? [counter, name, nameWithLimits(policy)] : undefined;
  return { ...policy, revision: 1, counter, levelNames };
}

/** Makes a `gcra` start new levels under a name that no policy with other numbers reads. */
export function withOwnLevels(policy: Policy): Policy {
  if (!isGcra(policy)) return policy;
  const levelNames = new Set([nameWithLimits(policy), ...(policy.levelNames ?? [])]);
  return { ...policy, levelNames: [...levelNames] };
}

/** The policies of the lists that were created at startup, and that count in the Worker's own store. */
const declared = /* @__PURE__ */ isolateWide(
  "declared-policies@1",
  () => new Map<string, Policy>(),
);

/** Only a program that generates names exceeds this, and its further policies are not listed until they have usage. */
const DECLARED_MAX = 1_000;

export function declaredPolicies(): Policy[] {
  return [...declared.values()];
}

/** The zones that `Intl` accepts although they are no IANA names. A policy that had one must now name another. */
const ZONE_ABBREVIATIONS =
  "ACT AET AGT ART AST BET BST CAT CNT CST CTT EAT ECT IET IST JST MIT NET NST PLT PNT PRT PST SST VST";

/**
 * Registers a policy of a middleware's list, which must already have its counter.
 *
 * @throws TypeError if another list contradicts it
 */
export function declareInList(policy: Policy, hasOwnStore: boolean): Policy {
  if (policy.limit === 0) return policy;
  if (!isGcra(policy)) rejectContradiction(policy);
  const { name, counter = name, levelNames, timeZone = "UTC" } = policy;
  if (!isGlobalScope()) {
    const zones = timeZone === "UTC" ? [] : ZONE_ABBREVIATIONS.split(" ");
    const abbreviated = zones.map((zone) => nameWithLimits({ ...policy, timeZone: zone }));
    // Another list may contradict this one in a request that this isolate never sees.
    return withOwnLevels({ ...policy, levelNames: levelNames && [...levelNames, ...abbreviated] });
  }
  if (!isFirstOfItsName(policy)) return withOwnLevels(policy);
  if (!hasOwnStore && declared.size < DECLARED_MAX) declared.set(counter, policy);
  return { ...policy, levelNames: levelNames && [...new Set([name, ...levelNames])] };
}

const firstLimits = /* @__PURE__ */ isolateWide("first-limits@1", () => new Map<string, string>());

/** A further `gcra` with other numbers is a limit of its own, as are copies of one example on several routes. */
function isFirstOfItsName(policy: Policy): boolean {
  if (!isGcra(policy)) return true;
  const limits = nameWithLimits(policy);
  if (!firstLimits.has(policy.name) && firstLimits.size < DECLARED_MAX)
    firstLimits.set(policy.name, limits);
  return firstLimits.get(policy.name) === limits;
}

/** The lists that the running code has just created. It is emptied afterwards, because a dev server reloads edited modules. */
const justCreated = /* @__PURE__ */ isolateWide("new-policies@1", () => new Map<string, string>());

/** Copies of one example must not share a count: the generous one would refill the strict one. */
function rejectContradiction(policy: Policy): void {
  const id = hasLevels(policy) ? `${policy.name} ${policy.algorithm}` : `${policy.counter}`;
  const limits = nameWithLimits(policy);
  if ((justCreated.get(id) ?? limits) !== limits)
    throw reportMistake(
      new TypeError(
        `rateLimit: two policies with different numbers are called "${policy.name}", so they would share one count. If they are plans of one policy, return them from a function: policies: () => [plan]. Otherwise give one another name, under which it counts from zero.`,
      ),
    );
  if (justCreated.size === 0) void Promise.resolve().then(() => justCreated.clear());
  justCreated.set(id, limits);
}

/** It omits `onError` and `resetDay`, in which the lists of one policy may differ. */
function nameWithLimits({ name, algorithm, limit, windowMs, burst, timeZone }: Policy): string {
  return [name, algorithm, limit, windowMs, burst, timeZone].join(" ").trimEnd();
}
