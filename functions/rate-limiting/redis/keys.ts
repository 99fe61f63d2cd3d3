import { type KeySpace, storeKey } from "../../../shared/redis/keys.ts";

/** Whose limits: the deployment and the tenant. */
export interface LimitSpace extends Pick<KeySpace, "instance" | "tenant"> {
  /** For the policies that an app brings itself: they share no count with stored policies of the same name. */
  readonly isInline?: boolean | undefined;
}

/** Every key of one tenant. */
export interface LimitKeys {
  /** hash: name of a policy to its text, see policy.ts. */
  readonly policies: string;
  /** string: the last revision given to a policy. */
  readonly revision: string;
  /** hash: name of a policy to the revision of its definition, if a caller gave one. */
  readonly defined: string;
  /** string: what one caller has used of a `gcra` policy, see gcra-state.lua. */
  level(policy: string, key: string): string;
  /** string: the same of a quota, in periods instead of milliseconds. */
  quota(policy: string, key: string): string;
  /** string: there, while counters of a deleted policy of this name may exist. `gcra` does not need it. */
  former(policy: string): string;
  /**
   * How the keys of the other algorithms begin. A policy with `since` has counters of its own. No name of a policy has a
   * space.
   */
  counters(policy: string, since?: number): string;
  /** What follows in those keys: the caller, escaped so that no two callers share a counter. */
  counterId(key: string): string;
  /** How the keys of all inline levels, quotas and counters begin. */
  readonly inlinePrefix: string;
  /** string: the answer to a write, kept until no copy of the write can arrive any more. */
  operation(id: string): string;
}

export function limitKeys({ instance, tenant, isInline = false }: LimitSpace): LimitKeys {
  const space: KeySpace = { instance, pattern: "rate-limiting", node: null, tenant };
  const key = (...parts: string[]) => storeKey(space, ...parts);
  const start = key("").length;
  return {
    policies: key("policies"),
    revision: key("revision"),
    defined: key("defined"),
    level: (policy, caller) => key(isInline ? "inline-level" : "level", policy, caller),
    quota: (policy, caller) => key(isInline ? "inline-quota" : "quota", policy, caller),
    former: (policy) => key("former", policy),
    counters: (policy, since) =>
      key(isInline ? "inline-counter" : "counter", since ? `${policy} ${since}` : policy),
    counterId: (caller) => key(caller).slice(start),
    inlinePrefix: key("inline-"),
    operation: (id) => key("operation", id),
  };
}
