import { expect, it } from "vitest";
import type { Problem } from "../problem.ts";
import { nextRetry, type RetryState } from "./next-retry.ts";
import type { Input } from "./request.ts";
import type { Route } from "./routes.ts";

const SET = "PUT /coordinator-ring/keys/{key}";
const on = (route: Route, input: Input = {}) => ({ request: { route, input, waitMs: 0 } });
const FIRST_FAILURE: RetryState = {
  ...on(SET),
  attempt: 0,
  budgetMs: 10_000,
  endsAtMs: 10_000,
  nowMs: 0,
  random: 0,
  failsFast: false,
  mayHaveApplied: false,
  windowed: null,
};
const OUTAGE = { code: "redis_unavailable", status: 503, detail: "", retryable: true };
const [DOWN, UNKNOWN] = [{ storeDown: true }, { outcome: "unknown" }] as const;
const CHECK = on("POST /rate-limiting/check");
const UNLOCK = on("DELETE /distributed-lock/{space}/locks/{name}");
const CACHE_READ = on("GET /cache-aside/loaded/{id}");
const UPDATE = on(SET, { failsOnContention: true });

type Case = [name: string, state: Partial<RetryState>, error: Partial<Problem>];

it.for<Case>([
  ["a permanent error", {}, { retryable: false }],
  ["an applied write", {}, { outcome: "applied" }],
  ["an unknown outcome without an idempotency key", CHECK, UNKNOWN],
  ["a forced release that reached too few nodes", UNLOCK, { code: "too_few_nodes" }],
  ["a failure of the cache", CACHE_READ, {}],
  ["a contended update", UPDATE, { code: "contended" }],
  ["starting in a known outage", { failsFast: true }, DOWN],
  ["the sixth attempt", { attempt: 5 }, {}],
  ["a failure just before the deadline", { nowMs: 9_900 }, {}],
])("gives up after %s", ([, state, error]) => {
  expect(nextRetry({ ...FIRST_FAILURE, ...state }, { ...OUTAGE, ...error })).toBeNull();
});

it.for<[pauseMs: number, ...Case]>([
  [50, "an unknown outcome with an idempotency key", {}, UNKNOWN],
  [50, "a write that was not applied", CHECK, { outcome: "not_applied" }],
  [50, "waiting for another caller's load", CACHE_READ, { code: "deadline" }],
  [50, "a contended update in doubt", { ...UPDATE, mayHaveApplied: true }, { code: "contended" }],
  [300, "the third attempt, with jitter", { attempt: 2, random: 0.5 }, {}],
  [700, "Retry-After", {}, { retryAfterMs: 700 }],
  [1_000, "the sixth attempt in a known outage", { attempt: 5 }, DOWN],
  [1_000, "a write in doubt in a known outage", { failsFast: true, mayHaveApplied: true }, DOWN],
])("pauses for %i ms after %s", ([pauseMs, , state, error]) => {
  expect(nextRetry({ ...FIRST_FAILURE, ...state }, { ...OUTAGE, ...error })?.pauseMs).toBe(pauseMs);
});
