import { describe, it } from "vitest";
import {
  type Dependency,
  SQLITE_FULL,
  SUBREQUEST_LIMIT_CODE,
  UpstreamError,
} from "../../../shared/kernel/errors.ts";
import { classifyFailure, isShortTimeout } from "./failure-cause.ts";

const of = (dependency: Dependency, storeCode: string) =>
  new UpstreamError({ dependency, fault: "refused", storeCode, outcome: "not_applied" });

describe("the cause of a failure", () => {
  it.for([
    [404, "not_found", undefined, null],
    [429, "rate_limited", undefined, null],
    [409, "store_full", undefined, "store_full"],
    [503, "data_lost", undefined, "data_lost"],
    [503, "redis_unavailable", of("redis", "OOM"), "redis_full"],
    [503, "durable_object_unavailable", of("durable-object", SQLITE_FULL), "durable_object_full"],
    [503, "redis_unavailable", of("redis", SUBREQUEST_LIMIT_CODE), "redis_unavailable"],
    [
      503,
      "durable_object_unavailable",
      of("durable-object", "OVERLOADED"),
      "durable_object_unavailable",
    ],
    [503, "too_few_replicas", of("redis", "TOO_FEW_REPLICAS"), "too_few_replicas"],
    [503, "postgres_unavailable", of("postgres", "QUOTA"), "postgres_refused"],
    [504, "deadline", of("postgres", ""), "postgres_unavailable"],
  ] as const)("of %s %s (%s) is %s", ([status, code, error, cause], { expect }) => {
    expect(classifyFailure({ status, code, error })).toBe(cause);
  });
});

describe("a failure is left to the probes", () => {
  const timeout = new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });

  it.for([
    [504, "deadline", timeout, 499, 499, true],
    [504, "deadline", timeout, 500, 500, false],
    [503, "redis_unavailable", timeout, 2_000, 5, true],
    [503, "no_leader", undefined, 100, 100, true],
    [503, "too_few_nodes", undefined, 2_000, 5, false],
    [503, "redis_unavailable", of("redis", "LOADING"), 100, 5, false],
    [503, "too_few_replicas", of("redis", "OOM"), 100, 5, false],
  ] as const)(
    "for %s %s (%s), allowed %s ms and run for %s ms: %s",
    ([status, code, error, allowedMs, ranMs, expected], { expect }) => {
      expect(isShortTimeout({ status, code, error }, { allowedMs, ranMs })).toBe(expected);
    },
  );
});
