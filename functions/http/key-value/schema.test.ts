import { describe, it } from "vitest";
import { toBase64 } from "../../../shared/kernel/encoding/base64.ts";
import { VALUE_BYTES_MAX } from "../request/body.ts";
import { ValueBase64 } from "./schema.ts";

describe("a value in JSON", () => {
  it("can be as large as a value in a body of its own, but not one byte larger", ({ expect }) => {
    const isTaken = (sizeBytes: number) =>
      ValueBase64.safeParse(toBase64(new Uint8Array(sizeBytes))).success;
    const sizes = [0, 1, 2, VALUE_BYTES_MAX, VALUE_BYTES_MAX + 1, VALUE_BYTES_MAX + 2];
    expect(sizes.map(isTaken)).toEqual([true, true, true, true, false, false]);
  });
});
