import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { ATTEMPTS_MAX } from "../../../shared/client/limits.ts";
import { findTarget } from "../target/find-target.ts";
import { endAnyImport } from "./patterns/store-run.ts";
import { connect, retryProbes } from "./target-client.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const respond = (status: number, body: object = {}) =>
  Response.json(body, { status, headers: { "Kv-Request-Id": "1" } });
const drop = () => Promise.reject(new Error("connection reset"));

/** A client whose requests get `fail()` from `fromMs` until `untilMs`. */
function connectThrough(
  fail: () => Promise<Response>,
  { fromMs = 0, untilMs = Infinity, hasResponded = true } = {},
) {
  const startMs = Date.now();
  const attempts: { atMs: number; key: string | null; isLate: boolean }[] = [];
  const log = vi.fn();
  const stopping = new AbortController();
  const connection = {
    url: "http://127.0.0.1",
    key: "key",
    hasResponded,
    log,
    signal: stopping.signal,
  };
  const clientOf = connect(connection, async (url, { headers }) => {
    const atMs = Date.now() - startMs;
    attempts.push({
      atMs,
      key: new Headers(headers).get("Idempotency-Key"),
      isLate: url.includes("lateRetry"),
    });
    return atMs >= fromMs && atMs < untilMs ? await fail() : respond(200);
  });
  const write = async (idempotencyKey?: string) => {
    const pending = clientOf().request("POST /bloom-sstable/stores/{store}/batch", {
      path: { store: "notes" },
      body: { operations: [{ delete: { key: "a" } }] },
      ...(idempotencyKey && { idempotencyKey }),
    });
    await vi.advanceTimersByTimeAsync(60_000);
    return (await pending).error?.code ?? "ok";
  };
  return { clientOf, write, attempts, log, stopping };
}

it.for([
  ["dropped connections", drop],
  ["gateway errors", async () => new Response("Bad gateway", { status: 502 })],
] as const)("outlasts 45 seconds of %s under one idempotency key", async ([, fail]) => {
  const { write, attempts, log } = connectThrough(fail, { untilMs: 45_000 });
  expect(await write()).toBe("ok");
  expect([...new Set(attempts.map(({ key }) => key))]).toEqual([expect.any(String)]);
  expect(attempts.filter(({ atMs, isLate }) => atMs > 2_500 && !isLate)).toEqual([]);
  expect(log).toHaveBeenCalledWith(expect.stringContaining("50 seconds"));
});

it("waits out a proxy's rate limit to end a store's import", async () => {
  const headers = { "Content-Type": "text/html", "Retry-After": "10" };
  const limit = async () => new Response("<h1>Slow down</h1>", { status: 429, headers });
  const { clientOf, attempts } = connectThrough(limit, { untilMs: 5_000 });
  const ending = endAnyImport(clientOf(), "notes").catch(String);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(await ending).toBeUndefined();
  expect(attempts.map(({ atMs }) => atMs >= 10_000)).toEqual([false, true]);
});

it("gives up within the lifetime of the idempotency key", async () => {
  const { write, attempts } = connectThrough(drop);
  expect(await write()).toBe("no_answer");
  expect(attempts.at(-1)?.atMs).toBeLessThan(50_000);
});

it.for([
  { hours: 11, first: "dropped", expected: ["ok", 2 * ATTEMPTS_MAX + 1] },
  { hours: 13, first: "dropped", expected: ["no_answer", 2 * ATTEMPTS_MAX] },
  { hours: 13, first: "rejected", expected: ["ok", 2 * ATTEMPTS_MAX + 1] },
])(
  "resends a batch after two sleeps, unless the store may have applied and forgotten it: %j",
  async ({ hours, first, expected }) => {
    const sleep = () => vi.setSystemTime(Date.now() + hours * 3_600_000);
    const fail = async () => {
      if (attempts.length > 2 * ATTEMPTS_MAX) return respond(200);
      // Each sleep falls between two calls, so that neither notices it.
      if (attempts.length % ATTEMPTS_MAX === 0) setTimeout(sleep, 100);
      if (first === "dropped" && attempts.length === 1) return await drop();
      return respond(503, { code: "unavailable", retryable: true, outcome: "not_applied" });
    };
    const { write, attempts } = connectThrough(fail);
    expect([await write("mine"), attempts.length]).toEqual(expected);
  },
);

it("does not count a sleep before the first attempt that may have been applied", async () => {
  const fail = async () => {
    if (attempts.length > 2 * ATTEMPTS_MAX) return respond(200);
    if (attempts.length > ATTEMPTS_MAX) return await drop();
    if (attempts.length === 1) vi.setSystemTime(Date.now() + 120_000);
    return respond(503, { code: "unavailable", retryable: true, outcome: "not_applied" });
  };
  const { write, attempts } = connectThrough(fail);
  expect(await write()).toBe("ok");
});

it("adds attempts only once the target has responded", async () => {
  const silent = connectThrough(drop, { hasResponded: false });
  expect([await silent.write(), silent.attempts.length]).toEqual(["no_answer", ATTEMPTS_MAX]);
  expect(silent.log).not.toHaveBeenCalled();
  const flaky = connectThrough(drop, { hasResponded: false, fromMs: 60_000, untilMs: 90_000 });
  expect([await flaky.write(), await flaky.write()]).toEqual(["ok", "ok"]);
});

it("adds no attempts after Ctrl-C", async () => {
  const { write, attempts, stopping } = connectThrough(drop);
  stopping.abort();
  expect([await write(), attempts.length]).toEqual(["no_answer", ATTEMPTS_MAX]);
});

it("does not retry with a wrong API key", async () => {
  const { write, attempts } = connectThrough(async () =>
    respond(401, { code: "unauthorized", retryable: false }),
  );
  expect([await write(), attempts.length]).toEqual(["unauthorized", 1]);
});

it.for([
  { responses: 1, outageMs: 45_000, status: null, expected: "found" },
  { responses: 1, outageMs: 45_000, status: 502, expected: "found" },
  { responses: 1, outageMs: 45_000, status: 429, expected: "found" },
  { responses: 1, outageMs: 55_000, status: null, expected: "connection reset" },
  { responses: 0, outageMs: 1, status: null, expected: "connection reset" },
])(
  "retries a probe only after a response, and until its deadline: %j",
  async ({ responses, outageMs, status, expected }) => {
    const untilMs = Date.now() + outageMs;
    const blank = { refusal: null, isHtml: false, location: null, body: {} };
    let probes = 0;
    const send = retryProbes({ log() {}, signal: new AbortController().signal }, async () => {
      if (probes++ < responses || Date.now() >= untilMs)
        return { ...blank, isOurs: true, status: 200 };
      return status === null ? await drop() : { ...blank, isOurs: false, status };
    });
    const result = findTarget({ url: "http://127.0.0.1", key: "key", send }).then(
      () => "found",
      ({ message }) => message,
    );
    await vi.advanceTimersByTimeAsync(60_000);
    expect(await result).toBe(expected);
  },
);
