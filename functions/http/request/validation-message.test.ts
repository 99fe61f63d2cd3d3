import { describe, it } from "vitest";
import * as z from "zod";
import { validationMessage } from "./validation-message.ts";

const Body = z.strictObject({
  name: z.string().min(2).max(4),
  age: z.int().min(1).max(9).optional(),
  color: z.enum(["red", "blue"]).optional(),
  tags: z.array(z.string()).max(1).optional(),
  discard: z.literal(true).optional(),
});

function output(body: unknown): string[] {
  const { error } = Body.safeParse(body, { error: validationMessage });
  return (error?.issues ?? []).map(({ path, message }) => [...path, message].join(" "));
}

describe("the message for an invalid field", () => {
  const cases: readonly [body: object, message: string][] = [
    [{}, "name is missing"],
    [{ name: 1 }, "name must be a string"],
    [{ name: null }, "name must be a string"],
    [{ name: "a" }, "name must have at least 2 characters"],
    [{ name: "abcde" }, "name must have at most 4 characters"],
    [{ name: "ab", age: 1.5 }, "age must be an integer"],
    [{ name: "ab", age: 0 }, "age must be at least 1"],
    [{ name: "ab", age: 10 }, "age must be at most 9"],
    [{ name: "ab", color: "green" }, 'color must be one of "red", "blue"'],
    [{ name: "ab", tags: ["a", "b"] }, "tags must have at most 1 item"],
    [{ name: "ab", discard: false }, "discard must be true"],
    [
      { name: "ab", colour: 1 },
      'has "colour", which this call does not know. Remove it, or check the spelling',
    ],
  ];
  for (const [body, message] of cases) {
    it(`${JSON.stringify(body)}: ${message}`, ({ expect }) => {
      expect(output(body)).toEqual([message]);
    });
  }
});
