import * as fc from "fast-check";
import { describe, it } from "vitest";
import { flipForOrder, isScore, SCORE_MAX } from "./score-encoding.ts";

describe("scores", () => {
  it("are the integers that a double holds exactly", ({ expect }) => {
    const taken = [0, -0, 1, -1, SCORE_MAX, -SCORE_MAX].map(isScore);
    const refused = [SCORE_MAX + 1, -SCORE_MAX - 1, 0.5, Number.POSITIVE_INFINITY, Number.NaN].map(
      isScore,
    );
    expect(taken).toEqual(taken.map(() => true));
    expect(refused).toEqual(refused.map(() => false));
  });

  it("are stored so that the better one is lower, and are read back unchanged", async ({
    expect,
  }) => {
    const score = fc.maxSafeInteger();
    await fc.assert(
      fc.property(score, score, (a, b) => {
        expect(flipForOrder(a, "desc") < flipForOrder(b, "desc")).toBe(a > b);
        expect(flipForOrder(a, "asc") < flipForOrder(b, "asc")).toBe(a < b);
        expect(flipForOrder(flipForOrder(a, "desc"), "desc")).toBe(a + 0);
      }),
    );
  });

  it("never become -0, which Redis would print", ({ expect }) => {
    const zeros = [flipForOrder(0, "desc"), flipForOrder(-0, "desc"), flipForOrder(-0, "asc")];
    expect(zeros.map((zero) => Object.is(zero, 0))).toEqual([true, true, true]);
  });
});
