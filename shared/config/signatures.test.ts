import * as fc from "fast-check";
import { describe, it } from "vitest";
import { isTimingSafeEqual } from "./signatures.ts";

describe("two strings", () => {
  it("are equal if all their characters are", async ({ expect }) => {
    await fc.assert(
      fc.property(fc.string(), fc.string(), (a, b) => {
        expect(isTimingSafeEqual(a, b)).toBe(a === b);
        expect(isTimingSafeEqual(a, a)).toBe(true);
      }),
    );
  });
});
