import { describe, it } from "vitest";
import { stoppedTime } from "../../local/testing/faults/stopped-time.ts";
import { spyOnLog } from "../../local/testing/spy-on-log.ts";
import { useTestStores } from "../../local/testing/stores/use-test-stores.ts";
import { type Attempts, attemptWrite } from "../kernel/attempts.ts";
import { deadlineAfter } from "../kernel/deadline.ts";
import { storeTraffic } from "../kernel/store-calls/store-traffic.ts";
import { neonDatabase } from "./neon.ts";

const DEADLINE_MS = 600;

const { postgres: stores } = useTestStores("postgres");

/** Sends a write to which Neon's proxy gives this response. Returns the failure and the number of requests. */
async function writeTo(status: number, message: string) {
  const { clock, sleep } = stoppedTime();
  const database = neonDatabase(stores.databaseUrl, clock);
  const deadline = deadlineAfter(clock, DEADLINE_MS);
  const attempts: Attempts = { deadline, clock, random: Math.random, sleep };
  // The short deadline only ends the retries. No request may time out.
  const port = database.port({
    traffic: storeTraffic(clock),
    deadline: deadlineAfter(clock, 30_000),
  });
  stores.faults.add({ target: "postgres", kind: "error", status, message });
  const before = stores.http.counters().requests;
  const { fault, outcome, storeCode } = await attemptWrite("postgres", attempts, async () => {
    await port.query("SELECT 1", []);
    return { kind: "done" };
  }).catch((error) => error);
  const requests = stores.http.counters().requests - before;
  return { classification: [fault, outcome, storeCode], requests, outage: database.outage.state() };
}

describe("an error that Neon returns before it sends the statement", () => {
  const compute =
    "Your account or project has exceeded the compute time quota. Upgrade your plan to increase limits.";
  const final = [
    [400, compute, "QUOTA"],
    [402, compute, "QUOTA"],
    [500, "Your project has exceeded the data transfer quota. Upgrade your plan.", "QUOTA"],
    [402, "Payment required", "QUOTA"],
    [403, "The database is suspended (SPENDING_LIMIT_EXCEEDED)", "QUOTA"],
    [400, "The endpoint has been disabled. Enable it using Neon API and retry.", "DISABLED"],
    [500, "Control plane request failed: endpoint is disabled", "DISABLED"],
    [400, "Control plane request failed: endpoint cannot be found", "NO_ENDPOINT"],
    [400, "password authentication failed for user 'owner'", "28P01"],
    [400, "missing authentication credentials: required password", "28P01"],
    [400, "invalid database name", "3D000"],
    [400, "invalid hostname: Common name inferred from SNI is not known", "NO_ENDPOINT"],
    [500, "08P01 SASL authentication failed", "28P01"],
    [400, "This IP address 192.0.2.1 is not allowed to connect to this endpoint.", "NOT_ALLOWED"],
    [413, "request is too large (max is 10485760 bytes)", "REQUEST_SIZE"],
    [400, "53100 could not extend file because project size limit (512 MB) has", "53100"],
  ] as const;
  for (const [status, message, storeCode] of final) {
    it(`is final, and nothing was applied: ${status} ${message}`, async ({ expect }) => {
      expect(await writeTo(status, message)).toEqual({
        classification: ["refused", "not_applied", storeCode],
        requests: 1,
        outage: "up",
      });
    });
  }

  const passing = [
    [500, "Too many connections to this endpoint. Please try again later.", "53300"],
    [500, "57P03 the database system is starting up", "57P03"],
    [500, "Control plane request failed", null],
    [500, "Couldn't connect to compute node", null],
  ] as const;
  for (const [status, message, storeCode] of passing) {
    it(`is retried, and nothing was applied: ${status} ${message}`, async ({ expect }) => {
      const { classification, requests } = await writeTo(status, message);
      expect(classification).toEqual(["unreachable", "not_applied", storeCode]);
      expect(requests).toBeGreaterThan(1);
    });
  }
});

describe("an unrecognized error", () => {
  it("is logged without the statement's parameters", async ({ expect }) => {
    const warn = spyOnLog("warn");
    const scope = { traffic: storeTraffic(Date.now), deadline: deadlineAfter(Date.now, 30_000) };
    const port = neonDatabase(stores.databaseUrl, Date.now).port(scope);
    for (const [status, message] of [
      [400, "53100 could not extend file"],
      [503, "Branch is archived: ann"],
      [400, "XX000 Pageserver lost ann"],
    ] as const) {
      stores.faults.add({ target: "postgres", kind: "error", status, message, count: 1 });
      await expect(port.query("SELECT $1", ["ann"], { timeoutMs: 30_000 })).rejects.toThrow();
    }
    expect(warn.mock.calls.flat()).toEqual([
      "Postgres returned an error: HTTP 503 Branch is archived: ***",
      "Postgres returned an error: Pageserver lost ***",
    ]);
  });
});

describe("an error that Neon returns after it has sent the statement", () => {
  const unknown = [
    [400, "error communicating with the server: connection closed", "unreachable", null],
    [400, "08P01 Query cancelled, connection was terminated", "refused", "08P01"],
    [507, "response is too large (max is 67108864 bytes)", "refused", "RESPONSE_SIZE"],
    [502, "Bad gateway", "unreachable", null],
  ] as const;
  for (const [status, message, fault, storeCode] of unknown) {
    it(`has an unknown outcome: ${status} ${message}`, async ({ expect }) => {
      expect((await writeTo(status, message)).classification).toEqual([
        fault,
        "unknown",
        storeCode,
      ]);
    });
  }
});
