import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { clock } from "../platform/platform.ts";
import { call, type Service } from "./call.ts";
import type { Input } from "./request.ts";
import type { Route } from "./routes.ts";

const SET = "PUT /coordinator-ring/keys/{key}";
const START_MS = 1_000_000;

beforeEach(() => void vi.useFakeTimers({ now: START_MS }));
afterEach(() => void vi.useRealTimers());

const pass = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** `respond` gets the number of each request, from 1. */
function scripted(respond: (nth: number) => Promise<Response>) {
  /** How far each request's `Kv-Sent-At` was ahead of the device's clock. */
  const aheadMs: (number | null)[] = [];
  const service: Service = {
    url: `http://${crypto.randomUUID()}`,
    key: "key",
    deadlineMs: 10_000,
    clock,
    random: () => 0,
    fetch(_, { headers }) {
      const sentAt = new Headers(headers).get("Kv-Sent-At");
      return respond(aheadMs.push(sentAt === null ? null : Number(sentAt) - Date.now()));
    },
  };
  /** Resolves to the call's duration. */
  const send = async (route: Route, input: Input = {}) => {
    const startedAtMs = Date.now();
    const path = { key: "k", sku: "s", policy: "p" };
    const pending = call(service, route, { path, ...input }).then(() => Date.now() - startedAtMs);
    await vi.runAllTimersAsync();
    return await pending;
  };
  return { aheadMs, send };
}

it.for([
  ["a right clock survives a slow request", 0, [2_000, 0], 0],
  ["a right clock survives a slow response", 0, [0, 2_000], 0],
  ["a clock that is behind is corrected", 60_000, [100, 100], 59_900],
  [
    "a clock that is ahead is corrected, rather too much than too little",
    -60_000,
    [900, 100],
    -60_100,
  ],
] as const)("%s", async ([, serviceAheadMs, [upMs, downMs], expectedMs]) => {
  const { aheadMs, send } = scripted(async () => {
    await pass(upMs);
    const headers = { "Kv-Time": `${Date.now() + serviceAheadMs}` };
    await pass(downMs);
    return Response.json({}, { headers });
  });
  await send(SET);
  await send(SET);
  expect(aheadMs).toEqual([0, expectedMs]);
});

it("keeps the device's time with a service that does not tell its own", async () => {
  const { aheadMs, send } = scripted(async () => Response.json({}));
  for (const route of [SET, "GET /coordinator-ring/keys/{key}", SET] as const) await send(route);
  expect(aheadMs).toEqual([0, null, 0]);
});

it.for<[string, Route, Input, number]>([
  ["a write without an idempotency key", "PUT /session-store/session/cart/{sku}", {}, 2_500],
  ["a write with one", SET, {}, 50],
  ["a write that cannot be retried", "DELETE /session-store/session/cart/{sku}", {}, 10_000],
  ["a call that fails open", "PUT /rate-limiting/policies/{policy}", { failsOpen: true }, 50],
  ["a limiter's check", "POST /rate-limiting/policies/{policy}/check", {}, 0],
])(
  "after a dropped connection, %s ends once a late copy can do no harm",
  async ([, route, input, durationMs]) => {
    const { send } = scripted(async (nth) => {
      if (nth === 1) throw new TypeError("fetch failed");
      return Response.json({});
    });
    expect(await send(route, input)).toBe(durationMs);
  },
);

it("does not take the time from a read, whose response may come from a cache", async () => {
  const { aheadMs, send } = scripted(async () =>
    Response.json({}, { headers: { "Kv-Time": `${Date.now() - 60_000}` } }),
  );
  for (const route of ["GET /leaderboard/boards/{board}/top", SET] as const)
    await send(route, { path: { board: "b", key: "k" } });
  expect(aheadMs).toEqual([null, 0]);
});

it.for([
  [{ status: 201 }, 50],
  [{ status: 503, outcome: "unknown" }, 2_500],
  [{ status: 503, outcome: "not_applied" }, 2_500],
  [{ status: 413, outcome: "unknown" }, 2_500],
] as const)(
  "after a dropped connection, an mset with the item %j ends after %d ms",
  async ([item, durationMs]) => {
    const { send } = scripted(async (nth) => {
      if (nth === 1) throw new TypeError("fetch failed");
      return Response.json({ items: [{ status: 200 }, item] });
    });
    expect(await send("POST /sharding-replica/mset")).toBe(durationMs);
  },
);
