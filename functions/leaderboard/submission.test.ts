import { describe, it } from "vitest";
import { SCORE_MAX } from "./score-encoding.ts";
import { METADATA_BYTES_MAX, validateSubmission } from "./submission.ts";

describe("submissions", () => {
  it("are accepted with an integer score, and keep metadata as JSON text", ({ expect }) => {
    expect(validateSubmission({ member: "a", score: -0 })).toStrictEqual({
      member: "a",
      score: 0,
      metadata: null,
    });
    expect(validateSubmission({ member: "a", score: 1, metadata: null })).toMatchObject({
      metadata: "null",
    });
  });

  it("are rejected with the name of the invalid field", ({ expect }) => {
    const refused = [
      { member: "a", score: SCORE_MAX + 1 },
      { member: "a", score: 0.5 },
      { member: "a", score: Number.POSITIVE_INFINITY },
      { member: "a", score: 1, metadata: "x".repeat(METADATA_BYTES_MAX) },
      { member: "a", score: 1, metadata: Number.POSITIVE_INFINITY },
    ].map(validateSubmission);
    expect(refused.map((refusal) => "kind" in refusal && [refusal.kind, refusal.at])).toEqual([
      ["score_range", "score"],
      ["score_range", "score"],
      ["score_range", "score"],
      ["metadata_too_large", "metadata"],
      ["bad_metadata", "metadata"],
    ]);
  });
});
