import { describe, it } from "vitest";
import { withExactMetadata } from "./exact-numbers.ts";

describe("metadata with long integers", () => {
  it("is matched to its submission by position", ({ expect }) => {
    const scores = ["9007199254740993", "2"].map(
      (id) => `{"member":"m","score":1,"metadata":${id}}`,
    );
    const given = [1, 2].map((metadata) => ({ member: "m", score: 1, metadata }));
    const textOf = (body: string, count: number) =>
      JSON.stringify(
        withExactMetadata(given.slice(0, count), body).map(({ metadata }) => metadata),
      );
    expect(textOf(`{"scores":[${scores}]}`, 2)).toBe("[9007199254740993,2]");
    expect(textOf(scores[0] ?? "", 1)).toBe("[9007199254740993]");
    const without = withExactMetadata(
      [{ member: "m", score: 1 }],
      '{"member":"0000000000000000","score":1}',
    );
    expect(without[0]?.metadata).toBeUndefined();
  });
});
