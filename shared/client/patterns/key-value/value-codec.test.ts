import { runInNewContext } from "node:vm";
import { expectTypeOf, it } from "vitest";
import { BYTES_TYPE, JSON_OR_BYTES, storedType, type ValueOf } from "./value-codec.ts";

it("stores a Buffer and the bytes of another realm as bytes", ({ expect }) => {
  for (const value of [Buffer.from("hi"), runInNewContext("Uint8Array.of(104, 105).buffer")]) {
    const expected = { body: Uint8Array.of(104, 105), contentType: BYTES_TYPE };
    expect(JSON_OR_BYTES.encode(value)).toStrictEqual(expected);
  }
});

it("rejects other typed arrays, which a read could not restore", ({ expect }) => {
  expect(() => JSON_OR_BYTES.encode(Float32Array.of(1.5))).toThrow("this Float32Array");
});

const ID = "76561198000000001";

it.for<[contentType: string, text: string, value: unknown]>([
  ["text/plain", ID, ID],
  ["text/plain;charset=UTF-8", "42", "42"],
  ["Text/Plain", '{"a":1}', '{"a":1}'],
  ["application/json", "42", 42],
  ["application/octet-stream", '{"a":1}', { a: 1 }],
  // What the adapters of all releases have written.
  ["text/plain; charset=utf-8", '["ann"]', ["ann"]],
  ["text/plain; charset=utf-8", "42", 42],
  ["text/plain; charset=utf-8", ID, ID],
  ["text/plain; charset=utf-8", "123e4567", "123e4567"],
  ["application/vnd.edge-kv-patterns.metadata-and-value", '{"plan":"pro"}\n["ann"]', ["ann"]],
  ["application/vnd.edge-kv-patterns.metadata-and-value", "1\na\nb", "a\nb"],
])("reads %s with %j as %j", ([contentType, text, value], { expect }) => {
  expect(JSON_OR_BYTES.decode({ contentType, body: new TextEncoder().encode(text) })).toEqual(
    value,
  );
});

it("types a stored Buffer as the Uint8Array that a read returns", () => {
  expectTypeOf<ValueOf<Buffer>>().toExtend<Uint8Array>();
  expectTypeOf<ValueOf<Buffer>>().not.toHaveProperty("data");
});

it.for<[sentType: string, text: string, value: unknown]>([
  ["application/json", "76561198000000001\n", "76561198000000001"],
  ["application/json", " -76561198000000001", "-76561198000000001"],
  // An editor that replaces an ID sends back the type that it has read.
  ["application/json; kv=id", "1.50", 1.5],
  ["application/json; kv=id", "5\n", 5],
])("reads %s %j as %j", ([sentType, text, value], { expect }) => {
  const body = new TextEncoder().encode(text);
  const contentType = storedType({ body, contentType: sentType });
  expect(JSON_OR_BYTES.decode({ body, contentType })).toBe(value);
});
