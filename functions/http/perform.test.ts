import { describe, it } from "vitest";
import * as z from "zod";
import { spyOnLog } from "../../local/testing/spy-on-log.ts";
import { UpstreamError } from "../../shared/kernel/errors.ts";
import { inOtherIsolate } from "../../shared/testing/other-isolate.ts";
import { depsFor } from "../runtime/deps.ts";
import { type Call, endpoint, type IncomingCall } from "./endpoint.ts";
import { perform, recordMetrics } from "./perform.ts";
import { json } from "./reply.ts";
import { IDEMPOTENCY_KEY } from "./request/headers.ts";
import { Name, queryInteger } from "./request/names.ts";

const ADD = {
  operation: "test.add",
  summary: "",
  scope: "write",
  mutates: true,
  params: z.strictObject({ name: Name }),
  query: z.strictObject({ times: queryInteger({ min: 1, max: 9 }) }),
  headers: [IDEMPOTENCY_KEY],
  body: z.strictObject({ score: z.int() }),
  replies: { 200: { description: "", schema: z.object({ name: z.string(), sum: z.int() }) } },
} as const;

const add = endpoint("POST /{name}", ADD, ({ params, query, body }) =>
  json({ name: params.name, sum: query.times * body.score }, 200),
);

const withScope = (scope: "read" | "write") => () => ({
  keyId: "test",
  tenant: "test",
  scopes: new Set([scope]),
});

const VALID: IncomingCall = {
  deps: depsFor(inOtherIsolate({}), { deadlineMs: 1_000, waitUntil: () => {} }),
  method: "POST",
  url: "",
  isByKey: false,
  caller: withScope("write"),
  params: { name: "ada" },
  query: { times: "2" },
  header: () => undefined,
  body: () => '{"score":21}',
  signal: () => new AbortController().signal,
};

describe("a call without HTTP", () => {
  it("gets the data that its handler returns", async ({ expect }) => {
    const { reply } = await perform(add, VALID);
    expect(reply).toMatchObject({ kind: "json", status: 200, data: { name: "ada", sum: 42 } });
  });

  it("is checked in the order scope, path, query, headers, body", async ({ expect }) => {
    const faults: readonly (readonly [code: string, fault: Partial<IncomingCall>])[] = [
      ["bad_body", { body: () => "{}" }],
      ["bad_header", { header: () => "a b" }],
      ["bad_query", { query: { times: "0" } }],
      ["bad_name", { params: { name: "a b" } }],
      ["missing_scope", { caller: withScope("read") }],
    ];
    let incoming = VALID;
    for (const [code, fault] of faults) {
      incoming = { ...incoming, ...fault };
      expect((await perform(add, incoming)).code).toBe(code);
    }
  });

  it("keeps its headers on failure, and has an outcome only if it mutates", async ({ expect }) => {
    const error = new UpstreamError({ dependency: "redis", fault: "refused", outcome: "unknown" });
    const handle = (call: Call) => {
      call.setHeader("Kv-Node", "a");
      call.addCookie("a=1");
      call.addCookie("b=2");
      throw error;
    };
    for (const [mutates, outcome] of [
      [true, "unknown"],
      [false, undefined],
    ] as const) {
      expect(await perform({ spec: { ...ADD, mutates }, handle }, VALID)).toMatchObject({
        reply: { problem: { code: "redis_unavailable", outcome } },
        headers: { "Kv-Node": "a" },
        cookies: ["a=1", "b=2"],
        error,
      });
    }
  });
});

describe("the compiler", () => {
  it("rejects JSON that does not match the declaration", () => {
    // @ts-expect-error `sum` is missing
    endpoint("POST /{name}", ADD, () => json({ name: "ada" }, 200));
    // @ts-expect-error 201 is not declared
    endpoint("POST /{name}", ADD, () => json({ name: "ada", sum: 1 }, 201));
  });
});

describe("recordMetrics", () => {
  it("logs the cause of a key that failed inside a 200 response", async ({ expect }) => {
    const log = spyOnLog("error");
    const error = new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
    const failedKey = { status: 503, code: "redis_unavailable", error } as const;
    const batch = endpoint("POST /{name}", ADD, () => ({
      ...json({ name: "", sum: 0 }, 200),
      failedKey,
    }));
    for (const route of [add, batch])
      recordMetrics(VALID.deps, "test.add", await perform(route, VALID), 1);
    const lines = log.mock.calls.map(([line]) => JSON.parse(line));
    expect(lines).toMatchObject([{ code: "redis_unavailable", fault: "timeout" }]);
  });
});
