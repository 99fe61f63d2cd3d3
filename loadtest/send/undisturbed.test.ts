import { describe, it } from "vitest";
import { disturbedPart } from "../judge/judge.ts";
import { syntheticRun } from "../test/synthetic-run.ts";
import { AgainBudget } from "./again-budget.ts";
import { undisturbed } from "./undisturbed.ts";

const [disturbed, quiet] = syntheticRun({
  patterns: ["leaderboard"],
  disturbed: "leaderboard",
  repeats: 2,
}).sessions;
if (disturbed === undefined || quiet === undefined) throw new Error("there are two sessions");

/** Gives these sessions one after the other. */
function attempts(...sessions: readonly (typeof quiet)[]) {
  const asked: number[] = [];
  const attempt = async (again: number) => {
    asked.push(again);
    const session = sessions[again];
    if (session === undefined) throw new Error(`attempt ${again} was not planned`);
    return session;
  };
  return { asked, attempt };
}

describe("a session that other programs disturb", () => {
  it("is measured again, and says so", async ({ expect }) => {
    const { attempt } = attempts(disturbed, quiet);
    const said: string[] = [];
    const session = await undisturbed(attempt, new AgainBudget(1), (line) => said.push(line));
    expect(disturbedPart(session)).toBe(disturbedPart(quiet));
    expect(session.discarded).toEqual([expect.stringMatching(/^other programs used 3\d % of/)]);
    expect(said).toEqual([expect.stringMatching(/leaderboard: other programs .* measured again$/)]);
  });

  it("is kept after the last attempt, with its doubts", async ({ expect }) => {
    const { attempt, asked } = attempts(disturbed, disturbed, disturbed);
    const session = await undisturbed(attempt, new AgainBudget(1), () => {});
    expect(asked).toEqual([0, 1, 2]);
    expect(session.discarded).toHaveLength(2);
    expect(session.doubts).toEqual(disturbed.doubts);
  });

  it("is kept if the pattern failed in it, and so is a later one", async ({ expect }) => {
    const failed = { ...disturbed, failures: ["a write was lost"] };
    const first = attempts(failed);
    expect((await undisturbed(first.attempt, new AgainBudget(1), () => {})).failures).toEqual(
      failed.failures,
    );
    expect(first.asked).toEqual([0]);
    const second = attempts(disturbed, failed);
    expect((await undisturbed(second.attempt, new AgainBudget(1), () => {})).failures).toEqual(
      failed.failures,
    );
  });

  it("is kept if another attempt would take longer than the run may spend on it", async ({
    expect,
  }) => {
    const budget = new AgainBudget(2);
    let nowMs = 0;
    const clock = () => nowMs;
    const taking = (eachMs: number) => {
      const { attempt, asked } = attempts(disturbed, disturbed, disturbed);
      const slow = async (again: number) => {
        nowMs += eachMs;
        return attempt(again);
      };
      return { slow, asked };
    };
    const first = taking(100_000);
    await undisturbed(first.slow, budget, () => {}, clock);
    expect(first.asked).toEqual([0, 1, 2]);
    const second = taking(100_000);
    expect((await undisturbed(second.slow, budget, () => {}, clock)).discarded).toHaveLength(1);
    expect(second.asked).toEqual([0, 1]);
  });

  it("is measured once if nothing disturbs it", async ({ expect }) => {
    const { attempt, asked } = attempts(quiet);
    expect((await undisturbed(attempt, new AgainBudget(1), () => {})).discarded).toEqual([]);
    expect(asked).toEqual([0]);
  });
});
