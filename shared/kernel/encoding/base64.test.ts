import * as fc from "fast-check";
import { describe, it } from "vitest";
import { fromBase64Url, toBase64Url } from "./base64.ts";

describe("base64url", () => {
  it("is encoded and decoded as in Node.js", async ({ expect }) => {
    const same = (bytes: Uint8Array) => {
      const text = Buffer.from(bytes).toString("base64url");
      expect(toBase64Url(bytes)).toBe(text);
      expect(fromBase64Url(text)).toEqual(bytes);
    };
    await fc.assert(fc.property(fc.uint8Array(), same), { seed: 1 });
  });

  it("is rejected with padding, spaces, the standard alphabet, or an extra character", ({
    expect,
  }) => {
    for (const text of ["YQ==", "Y Q", "YQ\n", "+/8", "YWJjZ"]) {
      expect(fromBase64Url(text), text).toBeNull();
    }
  });
});
