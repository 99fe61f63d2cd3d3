import { describe, it } from "vitest";
import { spyOnLog } from "../../../../local/testing/spy-on-log.ts";
import type { Service } from "../../call/call.ts";
import type { ApiResult } from "../../call/response.ts";
import { failOpen } from "./fail-open.ts";

const ALLOWED = { data: { allowed: true, limit: 5, remaining: 4, resetMs: 9, retryAfterMs: 0 } };
const UNCOUNTED = { data: { ...ALLOWED.data, remaining: 0, resetMs: 0, failedOpen: true } };
const DOWN = {
  error: { code: "deadline", status: 504, retryable: true, detail: "Too late." },
} as const;

function setUp() {
  let nowMs = 0;
  const service: Service = {
    url: `https://${crypto.randomUUID()}.test`,
    key: undefined,
    deadlineMs: 10_000,
    fetch,
    clock: () => nowMs,
    random: () => 0,
  };
  /** Returns the deadline that the call was given, and its result. */
  return async (takesMs: number, answer: ApiResult, body: object = {}) => {
    let deadlineMs: number | undefined;
    const dispatch = failOpen(
      service,
      async (_, input) => {
        deadlineMs = input.deadlineMs;
        nowMs += takesMs;
        return answer;
      },
      { limit: 5, fields: () => ({}) },
    );
    const result = await dispatch("POST /rate-limiting/limiter/check", { body });
    return { deadlineMs, result };
  };
}

describe("a limiter that fails open", () => {
  it("adapts its deadline to past calls, and starts with a generous one", async ({ expect }) => {
    const [near, far] = [setUp(), setUp()];
    expect((await near(2, ALLOWED)).deadlineMs).toBe(2_200);
    expect((await near(2, ALLOWED)).deadlineMs).toBe(1_006);
    expect((await near(2, ALLOWED, { timeoutMs: 5_000 })).deadlineMs).toBe(6_006);
    await near(10_000, { data: { allowed: false } });
    expect((await near(2, ALLOWED)).deadlineMs).toBe(2_200);
    await far(350, ALLOWED);
    await far(0, { data: { allowed: false } });
    expect((await far(350, ALLOWED)).deadlineMs).toBe(2_050);
  });

  it("also allows a call when the store is over its plan's limit, but not if it is misconfigured", async ({
    expect,
  }) => {
    spyOnLog("warn");
    const failure = (overQuota: boolean) => ({
      error: { code: "redis_unavailable", status: 503, retryable: false, detail: "", overQuota },
    });
    const call = setUp();
    expect((await call(1, failure(true))).result).toEqual(UNCOUNTED);
    expect((await call(1, failure(false))).result).toEqual(failure(false));
  });

  it("allows every call during an outage, and warns once in ten seconds", async ({ expect }) => {
    const warn = spyOnLog("warn");
    const call = setUp();
    for (let i = 0; i <= 100; i += 1) {
      expect((await call(100, i % 2 === 0 ? DOWN : UNCOUNTED)).result).toEqual(UNCOUNTED);
    }
    expect(warn.mock.calls.flat()).toEqual([
      expect.stringMatching(/so the call continues\. Too late\.$/),
      expect.stringMatching(/\(99 more since the last warning\)$/),
    ]);
  });
});
