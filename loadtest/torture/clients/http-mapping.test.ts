import { describe, it } from "vitest";
import type { KeyValueCall } from "../../../shared/histories/register-model.ts";
import {
  buildRequest,
  type CallOutcome,
  combineOutcomes,
  interpretResponse,
  type KeyResponse,
} from "./http-mapping.ts";

const read: KeyValueCall = { kind: "read" };
const write: KeyValueCall = { kind: "write", value: "1.1" };
const create: KeyValueCall = { ...write, only: { kind: "absent" } };
const remove: KeyValueCall = { kind: "delete" };

const reply = (status: number, text: string, etag: string | null = null): KeyResponse => ({
  status,
  text,
  etag,
  isReplayed: false,
});

const problem = (status: number, code: string, outcome?: string): KeyResponse =>
  reply(status, JSON.stringify({ code, outcome }));

describe("the request for a call", () => {
  const options = { deadlineMs: 700, idempotencyKey: null };
  const headers = { "kv-deadline-ms": "700" };

  it("carries its condition and its Idempotency-Key in headers", ({ expect }) => {
    expect(buildRequest(read, options)).toEqual({
      method: "GET",
      headers,
      body: null,
      isSessionRead: false,
    });
    expect(buildRequest(remove, options)).toEqual({
      method: "DELETE",
      headers,
      body: null,
      isSessionRead: false,
    });
    expect(buildRequest(create, { ...options, idempotencyKey: "a" })).toEqual({
      method: "PUT",
      headers: {
        ...headers,
        "content-type": "text/plain",
        "idempotency-key": "a",
        "if-none-match": "*",
      },
      body: "1.1",
      isSessionRead: false,
    });
    const known = { ...write, only: { kind: "version", version: "v" } } as const;
    expect(buildRequest(known, options).headers).toMatchObject({ "if-match": '"v"' });
    expect(buildRequest({ ...write, ttlMs: 500 }, options).query).toBe("?ttlMs=500");
  });
});

describe("the outcome of a response", () => {
  const cases: readonly [what: string, KeyValueCall, KeyResponse, CallOutcome][] = [
    [
      "the value and version that were read",
      read,
      reply(200, "x", '"v"'),
      {
        kind: "answered",
        answer: { kind: "found", record: { value: "x", version: "v" } },
      },
    ],
    [
      "the key does not exist",
      read,
      problem(404, "not_found"),
      { kind: "answered", answer: { kind: "found", record: null } },
    ],
    [
      "the write created the key",
      write,
      reply(201, '{"version":"v"}', '"v"'),
      { kind: "answered", answer: { kind: "done", version: "v", created: true } },
    ],
    [
      "the write replaced the value",
      write,
      reply(200, '{"version":"v"}', 'W/"v"'),
      { kind: "answered", answer: { kind: "done", version: "v", created: false } },
    ],
    ["the key was deleted", remove, reply(204, ""), { kind: "answered", answer: { kind: "done" } }],
    [
      "the condition failed, and which version is there",
      create,
      { ...problem(412, "precondition_failed", "not_applied"), etag: '"v"' },
      { kind: "answered", answer: { kind: "refused", record: { version: "v" } } },
    ],
    [
      "the write was applied although the call failed",
      write,
      problem(503, "x", "applied"),
      { kind: "answered", answer: { kind: "done" } },
    ],
    [
      "the write was not applied",
      write,
      problem(503, "no_leader", "not_applied"),
      { kind: "not applied", code: "no_leader" },
    ],
    [
      "the outcome is unknown, and a later write ends it",
      write,
      problem(504, "deadline", "unknown"),
      { kind: "unknown", code: "deadline", isSettled: true },
    ],
    [
      "the outcome is unknown and still open",
      write,
      problem(409, "contended", "unknown"),
      { kind: "unknown", code: "contended", isSettled: false },
    ],
    [
      "the read failed",
      read,
      problem(503, "no_leader"),
      { kind: "not applied", code: "no_leader" },
    ],
  ];
  for (const [what, call, given, meaning] of cases) {
    it(what, ({ expect }) => expect(interpretResponse(call, given)).toEqual(meaning));
  }

  it.for<[string, KeyValueCall, KeyResponse]>([
    ["a failed write without its outcome", write, problem(503, "no_leader")],
    ["a bug of the service", write, problem(500, "internal", "unknown")],
    [
      "a refusal of a write without a condition",
      write,
      problem(412, "precondition_failed", "not_applied"),
    ],
    ["different versions in body and header", write, reply(200, '{"version":"w"}', '"v"')],
    ["an unknown route", read, problem(404, "no_such_endpoint")],
    ["a body that is not JSON", read, reply(502, "<html>")],
  ])("is a contract violation: %s", ([, call, given], { expect }) => {
    expect(interpretResponse(call, given).kind).toBe("breach");
  });
});

describe("a retried write", () => {
  const lost: CallOutcome = { kind: "unknown", code: "no_reply", isSettled: false };
  const over: CallOutcome = { kind: "unknown", code: "deadline", isSettled: true };
  const denied: CallOutcome = { kind: "not applied", code: "no_leader" };
  const done: CallOutcome = { kind: "answered", answer: { kind: "done", version: "v" } };

  it("has the outcome of the last response, if that covers all attempts", ({ expect }) => {
    expect(combineOutcomes([lost, done])).toEqual(done);
    expect(combineOutcomes([denied, denied])).toEqual(denied);
    expect(combineOutcomes([denied, over])).toEqual(over);
  });

  it("stays unknown if only one of its attempts was certainly not applied", ({ expect }) => {
    expect(combineOutcomes([lost, denied])).toMatchObject({ kind: "unknown", isSettled: false });
    expect(combineOutcomes([lost, over])).toMatchObject({ kind: "unknown", isSettled: false });
  });
});
