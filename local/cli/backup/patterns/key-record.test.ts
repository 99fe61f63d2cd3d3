import { describe, it } from "vitest";
import { parseRecord, serializeRecord } from "./key-record.ts";

describe("a record in a file", () => {
  it("survives a round trip", ({ expect }) => {
    const values = ["", "text", '\ufeff\r\n\0"', "日本"].map((text) =>
      new TextEncoder().encode(text),
    );
    for (const value of [...values, new Uint8Array([0xff, 0xc3])]) {
      const record = { key: "a b", contentType: "text/x", value, expiresAtMs: 1_800_000_000_000 };
      expect(parseRecord(JSON.parse(serializeRecord(record)))).toEqual(record);
    }
  });

  it("stores text as text", ({ expect }) => {
    const value = new TextEncoder().encode("Grüße");
    expect(serializeRecord({ key: "a", contentType: "text/plain", value, expiresAtMs: null })).toBe(
      '{"key":"a","contentType":"text/plain","value":"Grüße"}',
    );
  });

  it("needs only a key and a value", ({ expect }) => {
    const value = new TextEncoder().encode("1");
    const contentType = "text/plain; charset=utf-8";
    expect(parseRecord({ key: "a", value: "1" })).toEqual({
      key: "a",
      contentType,
      value,
      expiresAtMs: null,
    });
  });

  it("is rejected with a reason if it is invalid", ({ expect }) => {
    const value = "1";
    const faults: readonly [unknown, string][] = [
      [{ key: "b", value: 1 }, "value must be a string"],
      [{ value }, "key is missing"],
      [{ key: "", value }, 'key must be 1 to 512 bytes of UTF-8, and not "." or ".."'],
      [{ key: "b" }, "exactly one of value and valueBase64 is required"],
      [
        { key: "b", value, valueBase64: "MQ==" },
        "exactly one of value and valueBase64 is required",
      ],
      [{ key: "b", valueBase64: "?" }, "valueBase64 must be base64"],
      [
        { key: "b", value, expiresAt: "soon" },
        "expiresAt must be a time such as 2027-01-31T12:00:00Z",
      ],
      [
        { key: "b", value, ttl: 1 },
        'unknown field "ttl". The allowed fields are key, contentType, value, valueBase64, expiresAt, timer',
      ],
      [
        { id: "b", value },
        'unknown field "id". The allowed fields are key, contentType, value, valueBase64, expiresAt, timer',
      ],
      [{ key: "b", value: "x".repeat(262_145) }, "value must be at most 262144 bytes"],
      [
        { key: "b", value, contentType: "a\nb" },
        "contentType must be 1 to 255 characters on one line",
      ],
      [{ key: "b", value, expiresAt: "2999-01-01T00:00:00Z" }, "expiresAt must be within 366 days"],
      [[1], "the line must be a JSON object"],
    ];
    for (const [json, fault] of faults) expect(parseRecord(json)).toBe(fault);
  });
});
