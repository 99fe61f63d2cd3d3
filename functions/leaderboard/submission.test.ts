import * as fc from "fast-check";
import { describe, it } from "vitest";
import { SCORE_MAX } from "./score-encoding.ts";
import { encodeMetadata, METADATA_BYTES_MAX, validateSubmission } from "./submission.ts";

describe("metadata", () => {
  it("is kept as the JSON text of the value", async ({ expect }) => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 3 }), (value) => {
        const given: unknown = JSON.parse(JSON.stringify(value));
        const text = JSON.stringify(given);
        if (text.length * 3 > METADATA_BYTES_MAX) return;
        expect(encodeMetadata(given)).toEqual({ kind: "text", text });
      }),
    );
  });

  it("may be as long as the limit, counted in bytes of UTF-8, and not one byte longer", ({
    expect,
  }) => {
    const fits = "x".repeat(METADATA_BYTES_MAX - 2);
    expect(encodeMetadata(fits).kind).toBe("text");
    expect(encodeMetadata(`${fits}x`)).toEqual({ kind: "too_large" });
    expect(encodeMetadata("é".repeat((METADATA_BYTES_MAX - 2) / 2)).kind).toBe("text");
    expect(encodeMetadata(`${"é".repeat((METADATA_BYTES_MAX - 2) / 2)}x`).kind).toBe("too_large");
  });

  it("rejects a number that is too large for a double", ({ expect }) => {
    expect(encodeMetadata(JSON.parse('{"a":[1,{"b":1e400}]}'))).toEqual({ kind: "not_finite" });
  });

  it("rejects a value with a million levels or a million items without reading all of it", ({
    expect,
  }) => {
    const deep: unknown = JSON.parse("[".repeat(1_000_000) + "]".repeat(1_000_000));
    expect(encodeMetadata(deep)).toEqual({ kind: "too_large" });
    expect(encodeMetadata(Array.from({ length: 1_000_000 }, () => 1))).toEqual({
      kind: "too_large",
    });
  });
});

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
