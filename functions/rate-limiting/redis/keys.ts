import { type KeySpace, storeKey } from "../../../shared/redis/keys.ts";

/** The deployment and tenant that a limiter's keys belong to. */
export interface LimitSpace extends Pick<KeySpace, "instance" | "tenant"> {
  /** True for policies that an app defines in code. They share no counts with stored policies of the same name. */
  readonly isInline?: boolean | undefined;
}

export interface LimitKeys {
  /** hash: maps each policy name to its stored text, see policy.ts. */
  readonly policies: string;
  /** string: the last revision assigned to a policy. */
  readonly revision: string;
  /** hash: maps each policy name to its definition revision, if a caller sent one. */
  readonly defined: string;
  /** string: one caller's usage of a `gcra` policy, see gcra-state.lua. */
  level(policy: string, key: string): string;
  /** string: one caller's usage of a quota, timed in periods instead of milliseconds. */
  quota(policy: string, key: string): string;
  /**
   * string: a marker that exists while a deleted policy of this name may still have counters. `gcra` does not need it.
   */
  former(policy: string): string;
  /**
   * The key prefix for the window and bucket algorithms. A policy with `since` has separate counters, which cannot
   * collide with another policy's because policy names contain no spaces.
   */
  counters(policy: string, since?: number): string;
  /**
   * The part of a key that follows the `counters` prefix: the caller, escaped so that no two callers share a counter.
   */
  counterId(key: string): string;
  /** The common key prefix of all inline levels, quotas and counters. */
  readonly inlinePrefix: string;
  /** string: the result of a write, retained until no duplicate of the write can arrive. */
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
