import * as fc from "fast-check";
import { describe, it } from "vitest";
import { extractPayloadTexts } from "./raw-payloads.ts";

/** Generates a JSON value, and its text with irregular whitespace. */
function spaced(value: unknown, space: string): string {
  return JSON.stringify(value, null, space.length === 0 ? undefined : space);
}

describe("the text of a payload", () => {
  it("is found among other members", async ({ expect }) => {
    await fc.assert(
      fc.property(
        fc.array(fc.jsonValue(), { minLength: 1 }),
        fc.constantFrom("", " ", "\t", "\n"),
        (values, space) => {
          const texts = values.map((value) => spaced(value, space));
          const members = texts.map(
            (text, i) => `{ "key":"a\\"}k${i}" ,\n"payload" :${space}${text}${space}}`,
          );
          expect(extractPayloadTexts(`{"messages": [ ${members.join(" , ")} ]}`)).toEqual(texts);
          expect(extractPayloadTexts(` {"payload":${texts[0]},"key":"{[,"}`)).toEqual([texts[0]]);
        },
      ),
    );
  });

  it("keeps numbers that a double cannot hold, and uses the last duplicate key", ({ expect }) => {
    const text = '{"payload":1,"key":"k","p\\u0061yload":123456789012345678901.50e400}';
    expect(extractPayloadTexts(text)).toEqual(["123456789012345678901.50e400"]);
    expect(extractPayloadTexts('{"messages":[{"payload":null},{"payload":"]}"}]}')).toEqual([
      "null",
      '"]}"',
    ]);
  });
});
