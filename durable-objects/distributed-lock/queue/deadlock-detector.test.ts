import * as fc from "fast-check";
import { describe, it } from "vitest";
import { findCycleClosedBy, type Wait } from "./deadlock-detector.ts";

const OWNERS = ["a", "b", "c", "d", "e"] as const;
const owner = fc.constantFrom(...OWNERS);

/** A brute-force reference that follows every path. */
function isReached(from: string, to: string, waits: readonly Wait[], seen: string[] = []): boolean {
  if (seen.includes(from)) return false;
  return waits
    .filter((wait) => wait.owner === from)
    .some(({ lock }) => lock === to || isReached(lock, to, waits, [...seen, from]));
}

describe("a new wait", () => {
  it("closes a cycle exactly when its blockers transitively wait for its owner", async ({
    expect,
  }) => {
    // Each lock is named after the owner that holds it.
    const wait = fc.record({ owner, lock: owner });
    await fc.assert(
      fc.property(fc.array(wait, { maxLength: 8 }), wait, (waits, next) => {
        const cycle = findCycleClosedBy(next, {
          getBlockers: ({ lock }) => [lock],
          getWaits: (other) => waits.filter((known) => known.owner === other),
        });
        const isCycle = next.lock === next.owner || isReached(next.lock, next.owner, waits);
        expect(cycle !== null).toBe(isCycle);
        cycle?.forEach((link, at) => {
          expect(link.holds).toBe(link.owner);
          expect(link.waitsFor).toBe(cycle[(at + 1) % cycle.length]?.owner);
        });
      }),
    );
  });
});
