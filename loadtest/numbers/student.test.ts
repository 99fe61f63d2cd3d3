import { describe, it } from "vitest";
import { chanceOf, distanceFor } from "./student.ts";

describe("Student's t distribution", () => {
  it("gives the distances of the usual table", ({ expect }) => {
    const table = { 1: 12.706, 2: 4.303, 3: 3.182, 4: 2.776, 10: 2.228, 30: 2.042 };
    for (const [degrees, distance] of Object.entries(table)) {
      expect(distanceFor(0.05, Number(degrees)), degrees).toBeCloseTo(distance, 3);
    }
    expect(distanceFor(0.001, 20)).toBeCloseTo(3.85, 2);
  });

  it("is certain of no distance, and never of an endless one", ({ expect }) => {
    expect(chanceOf(0, 5)).toBe(1);
    expect(chanceOf(Number.POSITIVE_INFINITY, 5)).toBeCloseTo(0, 9);
    expect(chanceOf(-2.776, 4)).toBeCloseTo(0.05, 4);
  });
});
