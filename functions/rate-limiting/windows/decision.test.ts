import * as fc from "fast-check";
import { describe, it } from "vitest";
import { weightedPreviousCount } from "../../../shared/protocols/rate-limiting/store-operations.ts";
import { slidingWaitMs } from "./decision.ts";

const WINDOWS = [1, 7, 1_000];

describe("the retry delay of a sliding window", () => {
  it("is the first millisecond at which the check passes", async ({ expect }) => {
    const cases = fc.record({
      windowMs: fc.constantFrom(...WINDOWS),
      limit: fc.integer({ min: 1, max: 20 }),
      used: fc.integer({ min: 0, max: 25 }),
      usedBefore: fc.integer({ min: 0, max: 25 }),
      cost: fc.integer({ min: 1, max: 20 }),
      since: fc.double({ min: 0, max: 0.999, noNaN: true }),
    });
    await fc.assert(
      fc.property(cases, ({ windowMs, limit, used, usedBefore, since, ...rest }) => {
        const cost = Math.min(limit, rest.cost);
        const sinceStartMs = Math.floor(since * windowMs);
        /** The script's decision, if nothing else is charged. */
        const passes = (afterMs: number) => {
          const windows = Math.floor((sinceStartMs + afterMs) / windowMs);
          const [before = 0, now = 0] = [[usedBefore, used], [used]][windows] ?? [];
          const atMs = (sinceStartMs + afterMs) % windowMs;
          return weightedPreviousCount(before, atMs, windowMs) + now + cost <= limit;
        };
        fc.pre(!passes(0));
        let first = 1;
        while (!passes(first)) first += 1;
        const refused = { cost, used, usedBefore, sinceStartMs };
        expect(slidingWaitMs({ limit, windowMs }, refused)).toBe(first);
      }),
    );
  });
});
