import { describe, it } from "vitest";
import { type Burst, evaluateBurst } from "./burst.ts";

/** Half of the responses arrive immediately, and the rest after `tookMs`. */
function createBurst(
  { passed, refused = 0, unanswered = 0 }: Record<string, number>,
  tookMs = 4_000,
): Burst {
  const results = [
    ...Array(passed).fill(true),
    ...Array(unanswered).fill(null),
    ...Array(refused).fill(false),
  ].map((passed, index) => ({ atMs: index === 0 ? 0 : tookMs, passed }));
  return { customer: "Ben", startedAtMs: 0, results };
}

describe("the check of a burst", () => {
  it("accepts exactly the limit", ({ expect }) => {
    expect(evaluateBurst(createBurst({ passed: 100, refused: 100 }))).toBe("exact");
  });

  it("detects one request too many, and one too few", ({ expect }) => {
    expect(evaluateBurst(createBurst({ passed: 101, refused: 99 }))).toBe("too_many");
    expect(evaluateBurst(createBurst({ passed: 99, refused: 101 }))).toBe("too_few");
  });

  it("assumes that a request without a response may have been counted", ({ expect }) => {
    expect(evaluateBurst(createBurst({ passed: 98, refused: 100, unanswered: 2 }))).toBe("exact");
    expect(evaluateBurst(createBurst({ passed: 97, refused: 101, unanswered: 2 }))).toBe("too_few");
  });

  it("allows one more for each 18 seconds that the requests took", ({ expect }) => {
    expect(evaluateBurst(createBurst({ passed: 101, refused: 99 }, 18_000))).toBe("exact");
    expect(evaluateBurst(createBurst({ passed: 102, refused: 98 }, 18_000))).toBe("too_many");
  });
});
