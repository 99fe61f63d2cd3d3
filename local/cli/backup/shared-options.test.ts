import { expect, it } from "vitest";
import { describeRerun } from "./shared-options.ts";

it.for([
  ["export", {}, "resume"],
  ["export", { anew: true }, "start over"],
  ["export", { all: true }, "start over"],
  ["export", { all: true, unchecked: true }, "resume"],
  ["import", {}, "resume"],
  ["import", { all: true }, "continue"],
  ["import", { all: true, merge: true, unchecked: true }, "start over"],
] as const)("an interrupted %s with %o says that it will %s", ([command, options, effect]) => {
  expect(describeRerun(command, options)).toBe(`Run the command again to ${effect}.`);
});
