import { expect, it } from "vitest";
import { replaceClockReads, replaceOrThrow } from "./program-edits.ts";

it("replaces a part, also by itself, and takes a dollar sign as it is", () => {
  expect(replaceOrThrow("costs 1", /\d/, "$&2")).toBe("costs $&2");
  expect(replaceOrThrow("costs 1", "1", "1")).toBe("costs 1");
});

it("throws if the part is not there", () => {
  expect(() => replaceOrThrow("main = 'a'", /main = "/, "")).toThrow('There is no /main = "/');
});

it("changes every reading of the clock, and refuses a script that spells one in another way", () => {
  const twice = "return { redis.call('TIME'), redis.call('TIME') }";
  expect(replaceClockReads(twice, "now")).toBe("return { now, now }");
  expect(() => replaceClockReads(`${twice}, redis.call("time")`, "now")).toThrow(
    "must read the clock",
  );
});
