import * as fc from "fast-check";
import { describe, it } from "vitest";
import { exceedsDepth } from "./exceeds-depth.ts";
import { measureJson } from "./measure-json.ts";

describe("measuring JSON text", () => {
  it("finds the depth that the parsed value has", async ({ expect }) => {
    const stringUnit = fc.constantFrom('"', "\\", "[", "}", "a");
    await fc.assert(
      fc.property(fc.jsonValue({ stringUnit }), (value) => {
        const { depth } = measureJson(JSON.stringify(value));
        expect(exceedsDepth(value, depth)).toBe(false);
        expect(depth === 0 || exceedsDepth(value, depth - 1)).toBe(true);
      }),
    );
  });

  it("counts containers, elements and names, but nothing inside a string", ({ expect }) => {
    const texts = ["[]", "[1,2]", '{"a":1}', '"[{,:\\"["', '"[unterminated'];
    expect(texts.map((text) => measureJson(text).structureBytes)).toEqual([56, 72, 168, 0, 0]);
  });
});
