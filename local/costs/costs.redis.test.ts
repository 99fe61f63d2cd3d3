import { readFileSync } from "node:fs";
import { describe, it } from "vitest";
import { costsPageWith } from "./costs.ts";
import { measureOperations } from "./measure.ts";
import { COUNTS, readRecordedCounts } from "./recorded-counts.ts";

describe("what an operation costs", () => {
  it("is what counts.json says; `npx node local/costs/costs.ts --update` writes it", async ({
    expect,
  }) => {
    expect(await measureOperations()).toEqual(JSON.parse(readFileSync(COUNTS, "utf8")));
  });

  it("is what the pages say", ({ expect }) => {
    const { path, text } = costsPageWith(readRecordedCounts());
    expect(readFileSync(path, "utf8"), path).toBe(text);
  });
});
