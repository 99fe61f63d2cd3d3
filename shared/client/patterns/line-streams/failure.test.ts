import { describe, it } from "vitest";
import { ERROR_CHARACTERS_MAX, toFailure } from "./failure.ts";

const SEPARATOR = ", caused by ";

/** The stored text of an error whose chain of causes has these texts. */
function storedText(texts: readonly string[]): string {
  const wrap = (cause: unknown, text: string) => ({ toString: () => text, cause });
  return toFailure(texts.reduceRight<unknown>(wrap, undefined)).error ?? "";
}

describe("the stored error", () => {
  it.for([[1_000], [980, 8], [8, 980], [0, 900, 60, 4], [241, 241, 241, 241]])(
    "is unchanged if it just fits (%#)",
    (lengths, { expect }) => {
      const texts = lengths.map((length) => "x".repeat(length));
      expect(storedText(texts)).toBe(texts.join(SEPARATOR));
      expect(storedText(texts)).toHaveLength(ERROR_CHARACTERS_MAX);
    },
  );

  it.for([
    { lengths: [1_001], kept: [1_000] },
    { lengths: [981, 8], kept: [980, 8] },
    { lengths: [40, 5_000], kept: [40, 948] },
    { lengths: [5_000, 41, 600], kept: [467, 41, 467] },
    { lengths: [900, 900, 900, 900], kept: [241, 241, 241, 241] },
  ])("shortens texts of $lengths characters to $kept", ({ lengths, kept }, { expect }) => {
    const parts = storedText(lengths.map((length) => "x".repeat(length))).split(SEPARATOR);
    expect(parts.map(({ length }) => length)).toEqual(kept);
  });

  it("keeps the reason behind a long message, and leaves no half of a character", ({ expect }) => {
    const cause = new Error("no such table");
    const { error } = toFailure(new Error(`Failed query:${"😀".repeat(900)}`, { cause }));
    expect(error).toMatch(/^Error: Failed query:😀+\uFFFD…, caused by Error: no such table$/u);
  });

  it("describes an object that has no JSON", ({ expect }) => {
    expect(toFailure({ toJSON() {} }).error).toBe("[object Object]");
  });
});
