import * as fc from "fast-check";
import { describe, it } from "vitest";
import { PLACEHOLDER_CONSUMER } from "../../../shared/protocols/line-streams/reassign.ts";
import { decodeConsumer, encodeConsumer } from "./consumer-name.ts";

describe("the stored name of a consumer", () => {
  it("is the name itself if it is plain, as in all previously stored data", ({ expect }) => {
    for (const name of ["ann", "worker-1.eu~2:a@b", "_"]) {
      expect([encodeConsumer(name), decodeConsumer(name)]).toEqual([name, name]);
    }
  });

  it("contains no space or parenthesis, and decodes to the original name", async ({ expect }) => {
    await fc.assert(
      fc.property(fc.string({ unit: "grapheme", minLength: 1 }), (name) => {
        expect(encodeConsumer(name)).toMatch(/^[A-Za-z0-9._~:@%-]+$/);
        expect(decodeConsumer(encodeConsumer(name))).toBe(name);
      }),
    );
    expect(encodeConsumer("auth0|62 é%")).toBe("auth0%7C62%20%C3%A9%25");
    expect(encodeConsumer(PLACEHOLDER_CONSUMER)).not.toBe(PLACEHOLDER_CONSUMER);
  });
});
