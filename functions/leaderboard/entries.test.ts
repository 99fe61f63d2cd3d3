import { describe, it } from "vitest";
import { type RankingSlice, toEntries } from "./entries.ts";

const stretch: RankingSlice = {
  total: 9,
  from: 3,
  better: 3,
  elements: ["a", "b", "c", "d"],
  storedScores: [-7, -7, -6, -6],
  metadata: [null, '{"x":1}', null, null],
};

describe("entries of a page", () => {
  it("have their position as rank with rankMode ordinal", ({ expect }) => {
    const entries = toEntries(stretch, { order: "desc", tie: "member", rankMode: "ordinal" });
    expect(entries.map(({ rank }) => rank)).toEqual([4, 5, 6, 7]);
    expect(entries[1]).toEqual({ rank: 5, member: "b", score: 7, metadata: '{"x":1}' });
  });

  it("share the better rank with rankMode competition", ({ expect }) => {
    const board = { order: "desc", tie: "member", rankMode: "competition" } as const;
    expect(toEntries(stretch, board).map(({ rank }) => rank)).toEqual([4, 4, 6, 6]);
    const inTie = toEntries({ ...stretch, better: 1 }, board);
    expect(inTie.map(({ rank }) => rank)).toEqual([2, 2, 6, 6]);
  });

  it("show the member without its place", ({ expect }) => {
    const elements = ["0000000000000001:a:b", "0000000000000002:c"];
    const board = { order: "asc", tie: "earliest", rankMode: "ordinal" } as const;
    const entries = toEntries({ ...stretch, elements, storedScores: [5, 5] }, board);
    expect(entries.map(({ member, score }) => [member, score])).toEqual([
      ["a:b", 5],
      ["c", 5],
    ]);
  });
});
