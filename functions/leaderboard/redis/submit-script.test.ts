import { describe, it } from "vitest";
import { MalformedReply } from "../../../shared/redis/reply.ts";
import { fingerprint, parseStoredResult } from "./submit-script.ts";

describe("fingerprints", () => {
  it("differ when members, scores, metadata or their order differ", ({ expect }) => {
    const of = (member: string, score: number, metadata: string | null = null) => ({
      member,
      score,
      metadata,
    });
    const lists = [
      [of("a", 1), of("b", 2)],
      [of("b", 2), of("a", 1)],
      [of("a", 1)],
      [of("a", 2)],
      [of("a", 1, "1")],
      [of("a", 1, "null")],
      [of("a", 11)],
      [of("a 1", 2)],
      [of("a", 1, "2")],
      [of("a%201", 2)],
      [of("auth0|62", 1)],
      [of("é", 1)],
      [of("a=1", 1)],
    ];
    const prints = lists.map(fingerprint);
    expect(new Set(prints).size).toBe(lists.length);
    expect(prints.join("")).not.toContain(" ");
  });

  it("match those that version 543c6cd stored, for the members that it accepted", ({ expect }) => {
    const ann = { member: "ann:1@x", score: -5, metadata: null };
    expect(fingerprint([ann])).toBe("ann:1@x=-5");
    expect(fingerprint([{ ...ann, metadata: '{"a":"b c"}' }])).toBe(
      "eda7da95489cd97b2e5d1cf26381b899",
    );
    expect(fingerprint([ann, { ...ann, score: 7 }])).toBe("9191360c76346f9ae6b88f7c7d4ecf94");
  });
});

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
    expect(parseStoredResult("score_range 12")).toEqual({ kind: "score_range", index: 12 });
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
