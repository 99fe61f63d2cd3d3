import { describe, it } from "vitest";
import { exponentialDelayMs, proportionalDelayMs } from "./backoff.ts";

describe("exponentialDelayMs", () => {
  it("doubles with each step, up to the cap", ({ expect }) => {
    const delays = [0, 1, 2, 3, 4, 5_000].map((step) =>
      exponentialDelayMs(step, { firstMs: 100, maxMs: 1_000 }),
    );
    expect(delays).toEqual([100, 200, 400, 800, 1_000, 1_000]);
  });

  it("stays 0 if the first delay is 0", ({ expect }) => {
    expect(exponentialDelayMs(5_000, { firstMs: 0, maxMs: 1_000 })).toBe(0);
  });
});

describe("proportionalDelayMs", () => {
  it("is a share of the blocked time, within its bounds", ({ expect }) => {
    const delays = [-1, 0, 800, 8_000].map((blockedMs) =>
      proportionalDelayMs(blockedMs, { divisor: 4, minMs: 100, maxMs: 1_000 }),
    );
    expect(delays).toEqual([100, 100, 200, 1_000]);
  });
});
