import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { call, type Service } from "./call.ts";
import { createValues } from "./patterns/key-value.ts";
import type { Input } from "./request.ts";
import type { Route } from "./routes.ts";

const KEY_PATH = "/coordinator-ring/keys/{key}";
const SET = `PUT ${KEY_PATH}`;
const BATCH = "POST /bloom-sstable/stores/{store}/batch";

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

type Step = () => Promise<Response>;

const hang: Step = () => new Promise(() => {});
const dropAfter =
  (ms: number): Step =>
  () =>
    new Promise((_, reject) => setTimeout(reject, ms, new TypeError("fetch failed")));
const fail =
  (status: number, members: object): Step =>
  async () =>
    Response.json({ status, detail: "", retryable: status >= 500, ...members }, { status });

/** A service without keys, whose writes take these steps in order, and then succeed. */
function scripted(steps: readonly Step[]) {
  const attempts: { expiresAtMs: number; isLate: boolean }[] = [];
  const service: Service = {
    url: "http://x",
    key: "key",
    deadlineMs: 10_000,
    clock: () => Date.now(),
    random: () => 0,
    async fetch(url, { method, headers }) {
      if (method === "GET") return await fail(404, { code: "not_found" })();
      const expiresAtMs = Date.now() + Number(new Headers(headers).get("Kv-Deadline-Ms"));
      attempts.push({ expiresAtMs, isLate: new URL(url).searchParams.has("lateRetry") });
      return (await steps[attempts.length - 1]?.()) ?? Response.json({ version: "1" });
    },
  };
  return { service, attempts };
}

async function write(steps: readonly Step[], input: Input = {}, route: Route = SET) {
  const { service, attempts } = scripted(steps);
  const path = { key: "k", id: "k", store: "s", board: "b" };
  const pending = call(service, route, { path, ...input });
  await vi.runAllTimersAsync();
  return { ...(await pending), attempts, lateness: attempts.map(({ isLate }) => isLate) };
}

it("prompt retries expire with the attempt that is in doubt", async () => {
  const { attempts } = await write([dropAfter(10), dropAfter(900)]);
  expect(attempts).toEqual(Array(3).fill({ expiresAtMs: 2_250, isLate: false }));
});

it("a late retry gets its full time, and its own prompt retry expires with it", async () => {
  const { attempts } = await write([hang, dropAfter(10)]);
  expect(attempts.slice(1)).toEqual(Array(2).fill({ expiresAtMs: 7_300, isLate: true }));
});

it("a retry waits for a short window to end, unless the call ends too", async () => {
  expect((await write([dropAfter(2_000)])).lateness).toEqual([false, true]);
  expect((await write([dropAfter(10)], { deadlineMs: 400 })).lateness).toEqual([false, false]);
});

it("attempts that were not applied neither raise nor settle any doubt", async () => {
  const down = fail(503, { outcome: "not_applied", retryAfterMs: 3_000 });
  expect((await write([down, down])).lateness).toEqual([false, false, false]);
  expect((await write([dropAfter(10), down])).lateness).toEqual([false, false, true]);
});

it.for<[Route, Input, boolean]>([
  [SET, { query: { ttlMs: 5 } }, true],
  [SET, { headers: { "If-Match": "*" } }, true],
  [SET, { headers: { "If-None-Match": "*" } }, true],
  [SET, { headers: { "If-Match": '"7"' } }, false],
  ["DELETE /cache-aside/items/{id}", {}, true],
  ["POST /sharding-replica/mset", {}, true],
  ["POST /bloom-sstable/stores/{store}/keys/{key}/increment", { idempotencyKey: "mine" }, true],
  [BATCH, {}, true],
  [BATCH, { idempotencyKey: "mine" }, false],
  ["POST /leaderboard/boards/{board}/scores", {}, false],
])("a late retry of %s with %j is marked: %s", async ([route, input, isMarked]) => {
  expect((await write([hang], input, route)).lateness).toEqual([false, isMarked]);
});

it.for([
  fail(409, { code: "retry_too_late", outcome: "unknown" }),
  fail(503, { code: "too_many_ops", outcome: "not_applied", retryAfterMs: 9_000 }),
  fail(412, { code: "precondition_failed", outcome: "not_applied" }),
])("a write that may have been forgotten invites no further retry: %#", async (rejection) => {
  const { error } = await write([hang, rejection]);
  expect(error).toMatchObject({ outcome: "unknown", retryable: false });
  expect(error).not.toHaveProperty("idempotencyKey");
});

it("an older service gets a plain retry", async () => {
  const { error, lateness } = await write([hang, fail(400, { code: "bad_query" })]);
  expect([error, lateness]).toEqual([undefined, [false, true, false]]);
});

it("an update that resends the write of its group knows about the earlier attempts", async () => {
  const { service, attempts } = scripted([hang, fail(503, { code: "own_limit" })]);
  const keys = createValues({ ...service, isFinal: ({ code }) => code === "own_limit" }, KEY_PATH);
  const results = Promise.allSettled([1, 2].map((value) => keys.update("k", () => value)));
  await vi.runAllTimersAsync();
  expect((await results).map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
  expect(attempts.map(({ isLate }) => isLate)).toEqual([false, true, true]);
});

it("a contended write still offers its idempotency key, because its key may be quiet", async () => {
  const contended = fail(409, { code: "contended", retryable: true, retryAfterMs: 9_000 });
  const { error } = await write([hang, contended]);
  expect(error).toMatchObject({ outcome: "unknown", idempotencyKey: expect.any(String) });
});
