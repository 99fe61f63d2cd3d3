import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { ATTEMPTS_MAX } from "../../../../shared/client/limits.ts";
import { connect } from "../target-client.ts";
import { createScoreWriter } from "./board-scores.ts";

const HOUR_MS = 3_600_000;

beforeEach(() => void vi.useFakeTimers({ now: 22 * HOUR_MS }));
afterEach(() => void vi.useRealTimers());

/**
 * Restores three batches into a board that was recreated 22 hours ago, and sleeps during one request. An earlier import
 * has added the first `addedEarlier` batches, and the first `outage` requests are dropped. Returns the result, and how
 * many `add` requests were sent.
 */
async function restore({
  addedEarlier = 0,
  sleepsIn = 0,
  isDropped = false,
  hours = 3,
  outage = 0,
}) {
  let adds = 0;
  const signal = new AbortController().signal;
  const connection = { url: "http://127.0.0.1", key: "key", hasResponded: true, log() {}, signal };
  const client = connect(connection, async (_, { method, body }) => {
    if (method === "GET") return Response.json({ mode: "increment", revision: "1", createdAt: 1 });
    if (JSON.parse(`${body}`).mode !== "add") return Response.json({});
    adds += 1;
    if (adds === sleepsIn) vi.setSystemTime(Date.now() + hours * HOUR_MS);
    if (adds <= outage || (adds === sleepsIn && isDropped)) throw new Error("connection reset");
    return Response.json({}, { headers: { "Idempotency-Replayed": `${adds <= addedEarlier}` } });
  })();
  const lines = Array.from({ length: 300 }, (_, at) => ({
    number: at + 1,
    entry: { board: "arena", member: `m${at}`, score: 1 },
  }));
  const writeScores = createScoreWriter(client, { prefix: "", isBackup: true });
  const result = writeScores(lines, { createdAt: 0 }).then(
    () => "restored",
    ({ message }) => message,
  );
  await vi.runAllTimersAsync();
  return [await result, adds];
}

const STOPPED = expect.stringContaining("suspended for too long");

it.for([
  { addedEarlier: 3, sleepsIn: 1, isDropped: true, expected: [STOPPED, 1] },
  { addedEarlier: 3, sleepsIn: 2, isDropped: false, expected: [STOPPED, 2] },
  { addedEarlier: 1, sleepsIn: 2, isDropped: false, expected: ["restored", 3] },
  { addedEarlier: 0, sleepsIn: 2, isDropped: true, expected: ["restored", 4] },
  { addedEarlier: 0, sleepsIn: 2, hours: 25, expected: [STOPPED, 2] },
])(
  "stops after a sleep only if another import's keys may have expired (case %#)",
  async (scenario) => {
    expect(await restore(scenario)).toEqual(scenario.expected);
  },
);

it("still counts from the board's creation after the library has used up its attempts", async () => {
  const requests = ATTEMPTS_MAX + 1;
  expect(await restore({ outage: requests, sleepsIn: requests })).toEqual([STOPPED, requests]);
});

it.for([
  { status: 503, code: "redis_unavailable", expected: "ServiceFailed" },
  { status: 409, code: "board_full", expected: "EntryRejectedError" },
  { status: 422, code: "idempotency_mismatch", expected: "imported" },
])(
  "ends with $expected if using up the first batch's key fails with $code",
  async ({ status, code, expected }) => {
    const signal = new AbortController().signal;
    const connection = {
      url: "http://127.0.0.1",
      key: "key",
      hasResponded: true,
      log() {},
      signal,
    };
    const client = connect(connection, async (_, { method, body }) => {
      if (method === "GET") return Response.json({ mode: "increment" });
      if (JSON.parse(`${body}`).requestId === undefined) return Response.json({});
      return Response.json({ status, code, detail: "", retryable: status >= 500 }, { status });
    })();
    const line = { number: 1, entry: { board: "arena", member: "ann", score: 1 } };
    const result = createScoreWriter(client, { prefix: "", isBackup: false })([line]).then(
      () => "imported",
      ({ name }) => name,
    );
    await vi.runAllTimersAsync();
    expect(await result).toBe(expected);
  },
);
