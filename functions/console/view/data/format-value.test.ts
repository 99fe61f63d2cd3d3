import { describe, it } from "vitest";
import { formatPreview, formatValue, restoreOriginalFormat } from "./format-value.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const base64 = (value: string | Uint8Array) => Buffer.from(value).toString("base64");
const JSON_TYPE = "application/json";

describe("a value", () => {
  it("is indented if it is JSON, preserving all digits and the order of fields", ({ expect }) => {
    const json = '{"b":[1.0,{}],"2":"a, \\"{b}\\": c","id":12345678901234567890}';
    const text = `{\n  "b": [\n    1.0,\n    {}\n  ],\n  "2": "a, \\"{b}\\": c",\n  "id": 12345678901234567890\n}`;
    expect(formatValue(bytes(json), JSON_TYPE)).toEqual({ kind: "JSON", text });
    expect(restoreOriginalFormat(text, bytes(json), JSON_TYPE)).toBe(json);
  });

  it("is shown as text or bytes otherwise, regardless of its content type", ({ expect }) => {
    expect(formatValue(bytes("{ é"), JSON_TYPE)).toEqual({ kind: "text", text: "{ é" });
    expect(formatValue(Uint8Array.of(0xff, 10), "text/plain")).toEqual({
      kind: "bytes",
      text: "ff 0a",
    });
    expect(formatValue(Uint8Array.of(0, 65), "text/plain").kind).toBe("bytes");
  });

  it("must stay JSON if it is JSON, and keeps its line endings", ({ expect }) => {
    for (const [json, type] of [
      ["1", JSON_TYPE],
      ["{}", "text/plain"],
      ['"a"', "text/plain"],
    ] as const) {
      expect(() => restoreOriginalFormat("red", bytes(json), type)).toThrow(
        "This is not valid JSON.",
      );
    }
    expect(restoreOriginalFormat("red", bytes("1"), "text/plain")).toBe("red");
    expect(restoreOriginalFormat("a\nc", bytes("a\r\nb"), "text/csv")).toBe("a\r\nc");
  });

  it("keeps the ending of each line, and is unchanged if it was not edited", ({ expect }) => {
    const mixed = "a\r\nb\n\r\n\nc\rd";
    for (const [edited, saved] of [
      ["a\nb\n\n\nc\nd", mixed],
      ["x\nb\n\n\ny\nd", "x\r\nb\n\r\n\ny\rd"],
      ["b\nc\nd", "b\nc\rd"],
    ] as const)
      expect(restoreOriginalFormat(edited, bytes(mixed), "text/plain")).toBe(saved);
    const json = bytes('{ "a": [1, 2] }\n');
    const { text } = formatValue(json, JSON_TYPE);
    expect(bytes(restoreOriginalFormat(text, json, JSON_TYPE))).toEqual(json);
  });

  it("has a preview, even if that ends in the middle of a character", ({ expect }) => {
    expect(formatPreview(base64(`${"a".repeat(89)}é and more`))).toBe("a".repeat(89));
    expect(formatPreview(base64(Uint8Array.of(0xc3)))).toBe("(bytes)");
  });
});
