import { it } from "vitest";
import { NoAgreement } from "../../../shared/protocols/quorum-consistency/round-failure.ts";
import type { EndpointSpec } from "../../http/endpoint.ts";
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
