import { describe, it } from "vitest";
import { AgainBudget } from "./again-budget.ts";

describe("the time for disturbed sessions", () => {
  it("is what is left of ten minutes", ({ expect }) => {
    const few = new AgainBudget(6);
    expect(few.timesFor(20_000)).toBe(15);
    few.spend(14, 280_000);
    expect(few.timesFor(20_000)).toBe(1);
    const many = new AgainBudget(30);
    expect(many.timesFor(17_000)).toBe(3);
    many.spend(3, 51_000);
    expect(many.timesFor(17_000)).toBe(0);
    // The machine got faster.
    expect(many.timesFor(8_000)).toBeGreaterThan(3);
  });

  it("is a twentieth of a longer run, but not more than five minutes", ({ expect }) => {
    const long = new AgainBudget(30);
    expect(long.timesFor(60_000)).toBe(1);
    expect(new AgainBudget(30).timesFor(400_000)).toBe(0);
    expect(new AgainBudget(100).timesFor(100_000)).toBe(3);
  });

  it("can be forbidden", ({ expect }) => {
    expect(new AgainBudget(1, 0).timesFor(1_000)).toBe(0);
  });
});
