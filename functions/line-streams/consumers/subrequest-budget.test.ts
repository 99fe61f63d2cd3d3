import { describe, it, vi } from "vitest";
import { KvError } from "../../../shared/client/problem.ts";
import { SUBREQUEST_LIMIT_CODE } from "../../../shared/kernel/errors.ts";
import { STORE_LIMITS } from "../../http/problems/store-limits.ts";
import { reportsSubrequestLimit, SubrequestBudget } from "./subrequest-budget.ts";

const createBudget = (subrequestLimit = 50, onFallback = () => {}) =>
  new SubrequestBudget({ freeCalls: 5, parallel: 5, subrequestLimit, onFallback });

describe("the subrequest budget", () => {
  it("counts a call against each alarm during which it runs", ({ expect }) => {
    const budget = createBudget();
    budget.startCall().end();
    budget.startCall();
    expect(budget.room).toBe(3);
    budget.renew(0);
    expect(budget.room).toBe(4);
    budget.spend(10);
    expect(budget.room).toBe(0);
  });

  it("is halved once by calls that fail together, for ten minutes", ({ expect }) => {
    const budget = createBudget();
    const calls = [budget.startCall(), budget.startCall()];
    for (const call of calls) budget.lowerAfter(call, 0);
    expect(budget.isRenewable).toBe(false);
    for (const call of calls) call.end();
    budget.renew(599_999);
    expect(budget.room).toBe(2);
    budget.renew(600_000);
    expect(budget.room).toBe(5);
  });

  it("does not take a call for a lone one if it starts before the next alarm", ({ expect }) => {
    const budget = createBudget();
    budget.lowerAfter({ callsPerAlarm: 2, end() {} }, 0);
    const waited = budget.startCall();
    expect([waited.callsPerAlarm, budget.wasLoweredDuring(waited)]).toEqual([5, true]);
  });

  it("prefers an alarm to a small batch, but only if that makes room", ({ expect }) => {
    const budget = createBudget();
    const calls = [1, 2, 3, 4].map(() => budget.startCall());
    expect(budget.roomFor(4)).toBe(1);
    for (const call of calls) call.end();
    expect([budget.roomFor(1), budget.roomFor(4)]).toEqual([1, 0]);
  });

  it("grows with the Worker's limit, until the first error", ({ expect }) => {
    const onFallback = vi.fn();
    const budget = createBudget(10_000, onFallback);
    budget.spend(1_999);
    expect(budget.room).toBe(1_000);
    for (const call of [budget.startCall(), budget.startCall()]) {
      call.end();
      budget.lowerAfter(call, 0);
    }
    for (const nowMs of [1, 3_600_000]) {
      budget.renew(nowMs);
      expect(budget.room).toBe(5);
    }
    budget.spend(10);
    expect([budget.room, onFallback.mock.calls.length]).toEqual([0, 1]);
  });
});

describe("a handler's error", () => {
  const detail = STORE_LIMITS.get(SUBREQUEST_LIMIT_CODE)?.detail ?? "";

  it.for([
    [new Error("No mail.", { cause: new Error("Too many subrequests.") }), true],
    [new AggregateError([new Error("No mail."), new Error("Too many subrequests.")]), true],
    [new Error("Not saved.", { cause: { code: "redis_unavailable", detail } }), true],
    [new Error("Subrequest depth limit exceeded."), true],
    [new KvError({ code: "redis_unavailable", status: 503, retryable: true, detail }), true],
    [new Error("Too many API requests by single Worker invocation."), true],
    [new Error("D1_ERROR: too many api requests by single worker invocation."), true],
    [new Error("429 Too many requests"), false],
    [new Error("Too many API requests. Try again in a minute."), false],
    [new Error("No mail."), false],
  ] as const)("%s reports a limit on subrequests: %s", ([error, isLimit], { expect }) => {
    expect(reportsSubrequestLimit(error)).toBe(isLimit);
  });
});
