import * as fc from "fast-check";
import { describe, it } from "vitest";
import { createReadLimit } from "./postgres-read-limit.ts";

describe("the Postgres read limit", () => {
  it("admits requests up to its limit, and one more when one leaves", ({ expect }) => {
    const readLimit = createReadLimit(2);
    const first = readLimit.enter(0, 100);
    expect([first, readLimit.enter(0, 100), readLimit.enter(0, 100)]).toEqual([1, 2, null]);
    readLimit.leave(1);
    expect(readLimit.enter(0, 100)).toBe(3);
  });

  it("frees the slot of a cancelled request when its ticket expires", ({ expect }) => {
    const readLimit = createReadLimit(1);
    readLimit.enter(0, 100);
    expect(readLimit.enter(99, 200)).toBeNull();
    expect(readLimit.enter(100, 200)).not.toBeNull();
  });

  it("never admits more requests than its limit", async ({ expect }) => {
    const moves = fc.array(fc.oneof(fc.constant("enter"), fc.nat(20)), { maxLength: 60 });
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 5 }), moves, (places, steps) => {
        const readLimit = createReadLimit(places);
        const inside = new Set<number>();
        for (const step of steps) {
          if (step === "enter") {
            const ticket = readLimit.enter(0, 1);
            if (ticket === null) expect(inside.size).toBe(places);
            else inside.add(ticket);
          } else if (typeof step === "number") {
            readLimit.leave(step);
            inside.delete(step);
          }
          expect(inside.size).toBeLessThanOrEqual(places);
        }
      }),
    );
  });
});
