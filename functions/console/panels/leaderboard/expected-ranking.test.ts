import { describe, it } from "vitest";
import { countWrongRanks, rankByPoints, withResult } from "./expected-ranking.ts";

const points = new Map([
  ["ann", 30],
  ["ben", 50],
  ["cleo", 30],
]);

describe("the expected ranking", () => {
  it("adds up the results of a player", ({ expect }) => {
    expect(withResult(points, "ann", 5).get("ann")).toBe(35);
    expect(withResult(points, "dan", 5).get("dan")).toBe(5);
  });

  it("ranks by points, and breaks ties by name", ({ expect }) => {
    expect(rankByPoints(points).map(({ rank, member }) => `${rank} ${member}`)).toEqual([
      "1 ben",
      "2 ann",
      "3 cleo",
    ]);
  });

  it("detects a wrong score, a wrong rank and a missing player", ({ expect }) => {
    const board = rankByPoints(points);
    expect(countWrongRanks(board, points)).toBe(0);
    expect(countWrongRanks(rankByPoints(withResult(points, "ben", 1)), points)).toBe(1);
    expect(countWrongRanks(rankByPoints(withResult(points, "cleo", 1)), points)).toBe(2);
    expect(countWrongRanks(board.slice(0, 2), points)).toBe(1);
  });
});
