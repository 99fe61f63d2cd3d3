import { readFileSync } from "node:fs";
import { describe, it } from "vitest";
import { COUNTS_FILE, readRecordedCounts } from "../../cli/costs/recorded-counts.ts";
import { costsPageWith } from "./costs.ts";
import { measureOperations } from "./measure.ts";

describe("the cost of an operation", { timeout: 600_000 }, () => {
  it("matches counts.json; update it with `node local/build/costs/costs.ts --update`", async ({
    expect,
  }) => {
    expect(await measureOperations()).toEqual(JSON.parse(readFileSync(COUNTS_FILE, "utf8")));
  });

  it("matches the docs", ({ expect }) => {
    const { path, text } = costsPageWith(readRecordedCounts());
    expect(readFileSync(path, "utf8"), path).toBe(text);
  });
});
