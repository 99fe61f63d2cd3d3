import { describe, it } from "vitest";
import { MalformedReply } from "../../../shared/redis/reply.ts";
import { parseStoredResult } from "./submit-script.ts";

describe("stored submit results", () => {
  it("contain the result of every score, in request order", ({ expect }) => {
    const answer = parseStoredResult("done desc 1 n -5 1 1;0 -5 -5 2 9007199254740991");
    expect(answer).toEqual({
      kind: "done",
      results: [
        { applied: true, previous: null, score: 5, rank: 1, total: 1 },
        { applied: false, previous: 5, score: 5, rank: 2, total: 9007199254740991 },
      ],
    });
    expect(parseStoredResult("done asc 1 0 -5 1 1")).toMatchObject({
      results: [{ previous: 0, score: -5 }],
    });
  });

  it("contain the reason for a rejection", ({ expect }) => {
    expect(parseStoredResult("score_range 12")).toEqual({ kind: "score_range", which: 12 });
    expect(parseStoredResult("board_full")).toEqual({ kind: "board_full" });
  });

  it("are rejected in any other format", ({ expect }) => {
    for (const text of [
      "",
      "done",
      "done up 1 n 1 1 1",
      "done asc 1 n x 1 1",
      "done asc 1 n 1 1",
    ]) {
      expect(() => parseStoredResult(text), text).toThrow(MalformedReply);
    }
  });
});
