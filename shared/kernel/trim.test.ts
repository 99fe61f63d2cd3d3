import * as fc from "fast-check";
import { describe, it, vi } from "vitest";
import { trim, trimEnd } from "./trim.ts";

describe("trimming", () => {
  it("removes only the given characters, and only at the ends", async ({ expect }) => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom(" ", "\t", "\u00a0", "a") }), (text) => {
        expect(trim(text, " \t")).toBe(text.replace(/^[ \t]+|[ \t]+$/g, ""));
        expect(trimEnd(text, " \t")).toBe(text.replace(/[ \t]+$/, ""));
      }),
    );
  });

  it("does not read a run of those characters inside the text", ({ expect }) => {
    const inner = `a${" ".repeat(60_000)}b`;
    const charAt = vi.spyOn(String.prototype, "charAt");
    const trimmed = trim(`  ${inner}  `, " ");
    const charactersRead = charAt.mock.calls.length;
    charAt.mockRestore();
    expect([trimmed, charactersRead]).toEqual([inner, 6]);
  });
});
