import { inspect } from "node:util";
import { expect, it } from "vitest";
import { hideKey, KvError } from "./problem.ts";

it("hides the keys of causes and aggregated errors from the log", () => {
  const key = "ann@example.com";
  const conflict = new KvError({
    code: "precondition_failed",
    status: 412,
    retryable: false,
    detail: "",
    key,
  });
  const thrown = new AggregateError([new Error("Not saved", { cause: conflict })]);
  thrown.cause = thrown;
  expect(inspect(thrown, { depth: 9 })).toContain(key);
  expect(inspect(hideKey(thrown), { depth: 9 })).not.toContain(key);
  expect(conflict.problem.key).toBe(key);
});

it("hides the key of a plain problem, but not that of the app's own error", () => {
  const cause = { code: "precondition_failed", status: 412, retryable: false, key: "private" };
  const thrown = Object.assign(new Error("Not saved", { cause }), { key: "public" });
  expect(inspect(hideKey(thrown)).match(/key: '\w+'/g)).toEqual(["key: 'public'"]);
  expect(cause.key).toBe("private");
});
