import { readFileSync } from "node:fs";
import { describe, it } from "vitest";
import { costsPageWith } from "./costs.ts";
import { measureOperations } from "./measure.ts";
import { COUNTS_FILE, readRecordedCounts } from "./recorded-counts.ts";

describe("the cost of an operation", () => {
  it("matches counts.json; update it with `npx node local/costs/costs.ts --update`", async ({
    expect,
  }) => {
    expect(await measureOperations()).toEqual(JSON.parse(readFileSync(COUNTS_FILE, "utf8")));
  });

  it("matches the docs", ({ expect }) => {
    const { path, text } = costsPageWith(readRecordedCounts());
    expect(readFileSync(path, "utf8"), path).toBe(text);
  });
});
