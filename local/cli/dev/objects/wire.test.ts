import { expect, it } from "vitest";
import { decode, encode } from "./wire.ts";

it("carries what RPC can, and data that looks like a tag", () => {
  const bytes = new Uint8Array([0, 255]);
  const value = {
    scalars: [undefined, null, "a", true, 1.5, 2n ** 64n, Number.NaN, -Infinity],
    absent: undefined,
    collections: new Map([["a", new Set([bytes, bytes.buffer])]]),
    lookalike: ["undefined"],
  };
  expect(decode(JSON.parse(JSON.stringify(encode(value))))).toStrictEqual(value);
});

it("sends bytes at little more than their size", () => {
  const bytes = new Uint8Array(3000).fill(255);
  for (const value of [bytes, bytes.buffer])
    expect(JSON.stringify(encode(value)).length).toBeLessThan(4100);
});
