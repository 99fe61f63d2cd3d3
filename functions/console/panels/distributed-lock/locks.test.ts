import { describe, it } from "vitest";
import { type Lease, violatesExclusion } from "./locks.ts";

const ann: Lease = { owner: "ann", fence: 7, fromMs: 100, untilMs: 200 };

describe("the lock's guarantee", () => {
  it("holds when a lease begins after the one before, with a higher token", ({ expect }) => {
    expect(violatesExclusion([ann], { owner: "bob", fence: 8, fromMs: 200, untilMs: 300 })).toBe(
      false,
    );
  });

  it("is violated by a second holder, and by a token that does not increase", ({ expect }) => {
    expect(violatesExclusion([ann], { owner: "bob", fence: 8, fromMs: 199, untilMs: 300 })).toBe(
      true,
    );
    expect(violatesExclusion([ann], { owner: "bob", fence: 7, fromMs: 200, untilMs: 300 })).toBe(
      true,
    );
  });
});
