import { it } from "vitest";
import { countTableReads } from "./lookups.ts";

const before = { probes: 50, negatives: 30, falsePositives: 1 };
const after = { probes: 160, negatives: 128, falsePositives: 3 };

it("counts only the table reads between two readings", ({ expect }) => {
  expect(countTableReads({ before, after })).toEqual({ needed: 10, saved: 98, wasted: 2 });
});

it("rejects counters that were reset", ({ expect }) => {
  expect(() => countTableReads({ before: after, after: before })).toThrow("restarted");
});
