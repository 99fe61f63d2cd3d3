import { runInNewContext } from "node:vm";
import { it, onTestFinished, vi } from "vitest";
import { BYTES_TYPE, JSON_OR_BYTES, type ValueOf } from "./value-codec.ts";

it("stores a Buffer and the bytes of another realm as bytes", ({ expect }) => {
  for (const value of [Buffer.from("hi"), runInNewContext("Uint8Array.of(104, 105).buffer")]) {
    const expected = { body: Uint8Array.of(104, 105), contentType: BYTES_TYPE };
    expect(JSON_OR_BYTES.encode(value)).toStrictEqual(expected);
  }
});

it("returns bytes that can also be read as the JSON of a Buffer", ({ expect }) => {
  const content = { body: Uint8Array.of(104, 105), contentType: BYTES_TYPE };
  const value = JSON_OR_BYTES.decode(content) as ValueOf<Buffer>;
  expect([value.type, value.data]).toEqual(["Buffer", [104, 105]]);
  expect([Buffer.from(value).toString(), Object.keys(value)]).toEqual(["hi", ["0", "1"]]);
  expect(value).toStrictEqual(Uint8Array.of(104, 105));
});

it("keeps the numbers of other typed arrays", ({ expect }) => {
  expect(JSON_OR_BYTES.encode(Float32Array.of(1.5)).body).toBe('{"0":1.5}');
});

it("reads values in a runtime without TextDecoder", ({ expect }) => {
  vi.stubGlobal("TextDecoder", undefined);
  onTestFinished(() => void vi.unstubAllGlobals());
  const decode = (body: Uint8Array<ArrayBuffer>) => JSON_OR_BYTES.decode({ body, contentType: "" });
  expect(decode(new TextEncoder().encode('["\\té"]\n'))).toEqual(["\té"]);
  expect(decode(Uint8Array.of(255))).toEqual(Uint8Array.of(255));
});
