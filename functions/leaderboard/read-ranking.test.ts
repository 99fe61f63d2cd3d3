import * as fc from "fast-check";
import { describe, it } from "vitest";
import { compareElements } from "./read-ranking.ts";

describe("members with equal scores", () => {
  it("are in the order of their UTF-8 bytes, as in Redis", async ({ expect }) => {
    const text = fc.string({ unit: fc.constantFrom("a", "b", "é", "\uffee", "📱", "🚗") });
    await fc.assert(
      fc.property(text, text, (a, b) => {
        const order = compareElements(
          { element: a, storedScore: 1 },
          { element: b, storedScore: 1 },
        );
        expect(Math.sign(order)).toBe(Buffer.compare(Buffer.from(a), Buffer.from(b)));
      }),
    );
    expect(
      compareElements({ element: "b", storedScore: -2 }, { element: "a", storedScore: 1 }),
    ).toBe(-3);
  });
});
