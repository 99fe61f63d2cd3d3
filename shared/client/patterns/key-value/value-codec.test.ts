import { runInNewContext } from "node:vm";
import { it } from "vitest";
import { BYTES_TYPE, JSON_OR_BYTES } from "./value-codec.ts";

it("stores a Buffer and the bytes of another realm as bytes", ({ expect }) => {
  for (const value of [Buffer.from("hi"), runInNewContext("Uint8Array.of(104, 105).buffer")]) {
    const expected = { body: Uint8Array.of(104, 105), contentType: BYTES_TYPE };
    expect(JSON_OR_BYTES.encode(value)).toStrictEqual(expected);
  }
});

it("keeps the numbers of other typed arrays", ({ expect }) => {
  expect(JSON_OR_BYTES.encode(Float32Array.of(1.5)).body).toBe('{"0":1.5}');
});
