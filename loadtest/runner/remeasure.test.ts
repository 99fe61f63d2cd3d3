import { assert, describe, it } from "vitest";
import type { Session } from "../run-file/schema.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { remeasureDisturbed } from "./remeasure.ts";

const plan = { patterns: ["leaderboard"], disturbed: "leaderboard", repeats: 2 } as const;
const [disturbed, quiet] = syntheticRun(plan).sessions;
assert(disturbed !== undefined && quiet !== undefined);
const failed = { ...disturbed, failures: ["a write was lost"] };

/** Of twelve equally long steps, the first get these results in turn. Returns the steps that are measured again. */
async function remeasured(...results: Session[][]) {
  const indexes: number[] = [];
  await remeasureDisturbed(
    Array.from({ length: 12 }, (_, index) => ({
      durationMs: 100,
      verdicts: () => results[index]?.slice(0, 1) ?? [],
      async measureAgain() {
        results[index]?.shift();
        indexes.push(index);
        return 100;
      },
    })),
  );
  return indexes;
}

describe("a disturbed step", () => {
  it("is measured again until it is quiet", async ({ expect }) => {
    expect(await remeasured([quiet], [disturbed, disturbed, quiet])).toEqual([1, 1]);
  });

  it("gets at most a quarter of the run's time", async ({ expect }) => {
    expect(await remeasured(Array(9).fill(disturbed))).toEqual([0, 0, 0]);
  });

  it("is kept if that time cannot make the run valid", async ({ expect }) => {
    expect(await remeasured([disturbed], [disturbed], [disturbed], [disturbed])).toEqual([]);
  });

  it("is kept if its pattern failed, including on a retry", async ({ expect }) => {
    expect(await remeasured([failed], [disturbed, failed])).toEqual([1]);
  });
});
