import * as fc from "fast-check";
import { describe, it } from "vitest";
import { parseExactly, roundedJson } from "./lossless-numbers.ts";

const exactly = (text: string) => JSON.stringify(parseExactly(text));

describe("lossless JSON", () => {
  it("preserves numbers that JSON.parse rounds or JSON.stringify shortens", ({ expect }) => {
    for (const text of [
      '{"steamId":76561198012345679,"list":[-9007199254740993,1]}',
      "123456789012345678901234567890",
      '{"price":1.50,"zero":-0,"small":[0.0000001,1e3,1E-7,0.1000000000000000055]}',
      '{"__proto__":{"id":9007199254740993},"a":"76561198012345679","b":null,"c":{"d":[true]}}',
    ]) {
      expect(exactly(text)).toBe(text);
    }
    expect(roundedJson('{"id":9007199254740993,"price":1.50}')).toBe(
      '{"id":9007199254740992,"price":1.5}',
    );
  });

  it("preserves any number, and the value of any other JSON", async ({ expect }) => {
    const digits = fc.stringMatching(/^-?(?:0|[1-9]\d{0,20})(?:\.\d{1,20})?(?:[eE][+-]?\d{1,2})?$/);
    await fc.assert(
      fc.property(digits, (number) => {
        expect(exactly(`[${number}]`)).toBe(`[${number}]`);
      }),
    );
    await fc.assert(
      fc.property(fc.json(), (json) => {
        expect(JSON.parse(exactly(json))).toEqual(JSON.parse(json));
      }),
    );
  });

  it("optionally turns a number outside the range of a double into Infinity", ({ expect }) => {
    for (const text of ["1e400", "9".repeat(400)]) {
      expect(exactly(text)).toBe(text);
      expect(parseExactly(text, Number.isFinite)).toBe(Number.POSITIVE_INFINITY);
    }
  });
});
