import { describe, it } from "vitest";
import { decodePosition, encodePosition } from "./board-list.ts";

const BIGGEST = "18446744073709551615";

describe("a cursor of the list of boards", () => {
  it("survives encoding and decoding", ({ expect }) => {
    for (const place of [
      { from: "17", rest: null },
      { from: "0", rest: { after: "a.1:b@c", next: BIGGEST } },
      { from: "17", rest: null, keys: 10 },
      { from: "17", rest: { after: "a", next: "0" }, keys: 9_999 },
    ]) {
      expect(decodePosition(encodePosition(place))).toEqual(place);
    }
  });

  it("is rejected if no page could have produced it", ({ expect }) => {
    const tooBig = "18446744073709551616";
    for (const text of [
      "x",
      "-1",
      "1.",
      "1.2",
      "1.2.",
      "1.2.a b",
      "1k",
      "1k9",
      "1k10000",
      "1.2...",
      tooBig,
      `0.${tooBig}.a`,
    ]) {
      expect(decodePosition(text), text).toBeNull();
    }
  });
});
