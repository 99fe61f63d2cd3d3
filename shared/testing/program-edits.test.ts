import { expect, it } from "vitest";
import { replaceClockReads, replaceOrThrow } from "./program-edits.ts";

it("replaces a match, even with identical text, and treats a dollar sign literally", () => {
  expect(replaceOrThrow("costs 1", /\d/, "$&2")).toBe("costs $&2");
  expect(replaceOrThrow("costs 1", "1", "1")).toBe("costs 1");
});

it("throws if there is no match", () => {
  expect(() => replaceOrThrow("main = 'a'", /main = "/, "")).toThrow('There is no /main = "/');
});

it("replaces every clock read, and rejects a script that spells the call differently", () => {
  const twice = "return { redis.call('TIME'), redis.call('TIME') }";
  expect(replaceClockReads(twice, "now")).toBe("return { now, now }");
  expect(() => replaceClockReads(`${twice}, redis.call("time")`, "now")).toThrow(
    "must read the clock",
  );
});
