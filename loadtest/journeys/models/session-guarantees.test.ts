import { describe, it } from "vitest";
import { SessionGuarantees } from "./session-guarantees.ts";

describe("the reads of one caller", () => {
  it("may not return a value that the caller has already seen replaced", ({ expect }) => {
    const sights = new SessionGuarantees();
    expect([sights.saw(1, 0), sights.saw(1, 0), sights.saw(1, 5), sights.saw(2, 0)]).toEqual([
      null,
      null,
      null,
      null,
    ]);
    expect(sights.saw(1, 0)).toMatch(/^went_back/);
  });

  it("may not return a value older than the caller's own write", ({ expect }) => {
    const sights = new SessionGuarantees();
    sights.saw(1, 3);
    sights.wrote(1, 4);
    expect(sights.saw(1, 3)).toMatch(/^went_back/);
    expect([sights.saw(1, 4), sights.saw(1, 2)]).toEqual([null, null]);
  });
});
