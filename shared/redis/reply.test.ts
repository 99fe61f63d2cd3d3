import { describe, it } from "vitest";
import { expired, integer, list, MalformedReply, nullable, text } from "./reply.ts";

describe("reading a reply", () => {
  it("accepts integers as numbers and as digit strings", ({ expect }) => {
    expect([integer(7), integer("-7"), integer(String(Number.MAX_SAFE_INTEGER))]).toEqual([
      7,
      -7,
      Number.MAX_SAFE_INTEGER,
    ]);
  });

  it("rejects numbers that are not safe integers", ({ expect }) => {
    for (const reply of ["", "1.5", "9007199254740992", "1e3", "x", 1.5, null, undefined, [1]]) {
      expect(() => integer(reply), String(reply)).toThrow(MalformedReply);
    }
  });

  it("reads text and lists, and rejects anything else", ({ expect }) => {
    expect([text("a"), list([1, "b"])]).toEqual(["a", [1, "b"]]);
    for (const reply of [1, null, undefined, ["a"]])
      expect(() => text(reply)).toThrow(MalformedReply);
    for (const reply of [1, null, undefined, "a"])
      expect(() => list(reply)).toThrow(MalformedReply);
  });

  it("reads null and a missing element as null", ({ expect }) => {
    expect([nullable(null, text), nullable(undefined, text), nullable("a", text)]).toEqual([
      null,
      null,
      "a",
    ]);
    expect(() => nullable(1, text)).toThrow(MalformedReply);
  });

  it("reads the rejection of an expired write", ({ expect }) => {
    expect(expired(["expired", 7])).toEqual({ kind: "expired", storeNowMs: 7 });
    for (const reply of [["expired"], ["done", 7], "expired", null]) {
      expect(() => expired(reply)).toThrow(MalformedReply);
    }
  });
});
