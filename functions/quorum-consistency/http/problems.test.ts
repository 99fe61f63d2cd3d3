import { it } from "vitest";
import { NoAgreement } from "../../../shared/protocols/quorum-consistency/round-failure.ts";
import { fullError } from "../../../shared/redis/even-if-full.ts";
import { failure } from "../../../shared/redis/rest-api.ts";
import type { Call, EndpointSpec } from "../../http/endpoint.ts";
import { describeKeyFailure } from "../../http/key-value/mget-and-list-schema.ts";
import { classifyFailure } from "../../http/metrics/failure-cause.ts";
import { explainNoAgreement } from "./problems.ts";

it("`contended` is a retryable 409 with its outcome for a write, and a 503 for a read", ({
  expect,
}) => {
  const error = new NoAgreement("contended", "unknown");
  const problemOf = (mutates: boolean) =>
    explainNoAgreement(error, { mutates } as EndpointSpec)?.problem;
  expect([problemOf(true), problemOf(false)]).toMatchObject([
    { code: "contended", status: 409, retryable: true, outcome: "unknown" },
    { code: "contended", status: 503, retryable: true },
  ]);
});

it("a key of an `mget` that fails on full nodes raises `redis_full`", ({ expect }) => {
  const error = new NoAgreement("too_few_nodes", "not_applied", fullError("not_applied"));
  const known = explainNoAgreement(error, { mutates: false } as EndpointSpec);
  const failedKey = describeKeyFailure({} as Call, error, known);
  expect(failedKey && classifyFailure(failedKey)).toBe("redis_full");
});

it("nodes that are over their quota raise `redis_refused`", ({ expect }) => {
  const cause = failure("refused", "not_applied", "MAX_REQUESTS");
  const error = new NoAgreement("too_few_nodes", "not_applied", cause);
  const known = explainNoAgreement(error, { mutates: false } as EndpointSpec);
  const failedKey = describeKeyFailure({} as Call, error, known);
  expect(failedKey && classifyFailure(failedKey)).toBe("redis_refused");
});
