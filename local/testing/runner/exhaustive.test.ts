import { existsSync } from "node:fs";
import { it } from "vitest";
import { EXHAUSTIVE_FILES } from "./exhaustive.ts";

it("lists only files that exist, and no lesson", ({ expect }) => {
  expect(EXHAUSTIVE_FILES.filter((path) => !existsSync(path))).toEqual([]);
  expect(EXHAUSTIVE_FILES.filter((path) => path.includes("how-it-works"))).toEqual([]);
});
