import { describe, it } from "vitest";
import { KvError } from "../../../shared/client/problem.ts";
import { SUBREQUEST_LIMIT_CODE } from "../../../shared/kernel/errors.ts";
import { STORE_LIMITS } from "../../http/problems/store-limits.ts";
import { reportsSubrequestLimit, SubrequestBudget } from "./subrequest-budget.ts";

describe("the subrequest budget", () => {
  it("counts a call against each alarm during which it runs", ({ expect }) => {
    const budget = new SubrequestBudget(5);
    budget.startCall().end();
    budget.startCall();
    expect(budget.room).toBe(3);
    budget.renew(0);
    expect(budget.room).toBe(4);
    budget.spend(10);
    expect(budget.room).toBe(0);
  });

  it("is halved once by calls that fail together, for ten minutes", ({ expect }) => {
    const budget = new SubrequestBudget(5);
    const calls = [budget.startCall(), budget.startCall()];
    for (const call of calls) budget.lowerAfter(call, 0);
    expect(budget.isRenewable).toBe(false);
    for (const call of calls) call.end();
    budget.renew(599_999);
    expect(budget.room).toBe(2);
    budget.renew(600_000);
    expect(budget.room).toBe(5);
  });
});

describe("a handler's error", () => {
  const detail = STORE_LIMITS.get(SUBREQUEST_LIMIT_CODE)?.detail ?? "";

  it.for([
    [new Error("No mail.", { cause: new Error("Too many subrequests.") }), true],
    [new Error("Subrequest depth limit exceeded."), true],
    [new KvError({ code: "redis_unavailable", status: 503, retryable: true, detail }), true],
    [new Error("No mail."), false],
  ] as const)("%s reports a limit on subrequests: %s", ([error, isLimit], { expect }) => {
    expect(reportsSubrequestLimit(error)).toBe(isLimit);
  });
});
