import * as fc from "fast-check";
import { describe, it } from "vitest";
import { sizeBytes } from "./changes.ts";
import { encodeFields, fieldJson } from "./fields.ts";

describe("fields", () => {
  it("are decoded to the same JSON values, whatever their names", async ({ expect }) => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), fc.jsonValue()), (values) => {
        const encoded = encodeFields(Object.entries(values));
        if (encoded.kind !== "fields") throw new Error(encoded.kind);
        const texts = encoded.fields.map(([name, json]) => `${JSON.stringify(name)}:${json}`);
        expect(`{${texts.join(",")}}`).toBe(
          JSON.stringify(Object.fromEntries(Object.entries(values))),
        );
      }),
    );
  });

  it("reject a number that is too large for a double", ({ expect }) => {
    const parsed: unknown = JSON.parse('{"deep":[{"n":-1e999}]}');
    expect(
      encodeFields([
        ["a", 1],
        ["b", parsed],
      ]),
    ).toEqual({ kind: "not_finite", field: "b" });
  });

  it("report which one is not JSON, and why", ({ expect }) => {
    expect(() => fieldJson("id", { of: 7n })).toThrow(/^the value of the field "id" .*BigInt/);
    expect(() => fieldJson("id", () => 7)).toThrow('the value of the field "id" must be JSON');
  });

  it("count the bytes of their names and values", ({ expect }) => {
    expect(
      sizeBytes([
        ["ab", '"é"'],
        ["c", "1"],
      ]),
    ).toBe(2 + 4 + 1 + 1);
    expect(sizeBytes([])).toBe(0);
  });
});
