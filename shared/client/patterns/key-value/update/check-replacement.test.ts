import { it } from "vitest";
import { ADAPTER_TEXT_TYPE, BYTES_TYPE, JSON_OR_BYTES } from "../value-codec.ts";
import { checkReplacement } from "./check-replacement.ts";

const JSON_TYPE = "application/json";
const ID = "76561198000000001";
const ROUNDED = Number(ID);

function replace(contentType: string, text: string, value: unknown) {
  const body = new TextEncoder().encode(text);
  return checkReplacement({ contentType, body }, JSON_OR_BYTES.encode(value)).body;
}

it.for<[type: string, stored: string, result: unknown, written: unknown]>([
  [JSON_TYPE, '"{\\"a\\":1}"', { a: 1 }, '{"a":1}'],
  [ADAPTER_TEXT_TYPE, '"[1]"', [1], "[1]"],
  ["text/plain", "ann", ["ann"], '["ann"]'],
  ["text/plain", "[1]", "[2]", '"[2]"'],
  [BYTES_TYPE, "[1]", Uint8Array.of(1), Uint8Array.of(1)],
  [JSON_TYPE, `[${ID},-${ID}]`, [1, -ROUNDED, ROUNDED], `[1,-${ID},${ID}]`],
  [JSON_TYPE, `{"\\u0061" : {"b":"}"}, "c":${ID}}`, { c: ROUNDED }, `{"c":${ID}}`],
  [JSON_TYPE, `{"\\u0061" : [{"b":${ID}}]}`, { a: [1, { b: ROUNDED }] }, `{"a":[1,{"b":${ID}}]}`],
  [
    JSON_TYPE,
    `{"a":${ID},"b":${ROUNDED}}`,
    { b: ROUNDED, a: ROUNDED },
    `{"b":${ROUNDED},"a":${ID}}`,
  ],
  [JSON_TYPE, `[${ID}000001]`, [Number(`${ID}000001`)], `[${ID}000001]`],
  [JSON_TYPE, `[${ID},"${ROUNDED}"]`, [`${ROUNDED}`, ROUNDED], `["${ROUNDED}",${ID}]`],
  [JSON_TYPE, `["${ID}"]`, [ROUNDED], `[${ROUNDED}]`],
  [JSON_TYPE, `[${ID},76561198000000002]`, [], "[]"],
  [JSON_TYPE, ID, [ROUNDED], `[${ID}]`],
  [ADAPTER_TEXT_TYPE, ID, `${BigInt(ID) - 1n}`, '"76561198000000000"'],
  [`${JSON_TYPE}; kv=id`, ID, `${BigInt(ID) - 1n}`, '"76561198000000000"'],
])("replaces %s %s with %j", ([type, stored, result, written], { expect }) => {
  expect(replace(type, stored, result)).toEqual(written);
});

it.for<[type: string, stored: string, result: unknown, error: string]>([
  [BYTES_TYPE, '["ann"]', [91, "bob"], "stored as bytes"],
  ["Text/Plain; charset=UTF-8", '{"a":1}', { 0: "{" }, "stored as text/plain"],
  [JSON_TYPE, `{"id":${ID}}`, { id: `user:${ROUNDED}` }, "rounded copy"],
  [JSON_TYPE, `[${ID},76561198000000002]`, [ROUNDED], "rounded copy"],
  [JSON_TYPE, `[${ROUNDED},${ID}]`, [ROUNDED], "rounded copy"],
  [JSON_TYPE, `{"id":${ID}123}`, { id: `${BigInt(Number(`${ID}123`))}` }, "rounded copy"],
  [JSON_TYPE, `{"id":${ID}}`, { id: ROUNDED.toString(16) }, "rounded copy"],
  [JSON_TYPE, `{"id":${ID}}`, { id: ROUNDED, other: ROUNDED }, "rounded copy"],
  [JSON_TYPE, `{"id":${ID}}`, { other: { id: ROUNDED } }, "rounded copy"],
  [JSON_TYPE, `[${ID}]`, [ROUNDED, ROUNDED], "rounded copy"],
])("does not replace %s %s with %j", ([type, stored, result, error], { expect }) => {
  expect(() => replace(type, stored, result)).toThrow(error);
});
