import * as fc from "fast-check";
import { describe, it } from "vitest";
import { parseJson } from "./parse-json.ts";

const parseFault = (text: string) => {
  const parsed = parseJson(text);
  return parsed.kind === "malformed" ? parsed.fault : "is JSON";
};

describe("parsing JSON", () => {
  it("ignores a leading byte-order mark", ({ expect }) => {
    expect(parseJson('\ufeff{"a":1}')).toEqual({ kind: "json", value: { a: 1 } });
    expect(parseFault("\ufeff")).toContain("is empty");
    expect(parseFault('\ufeff\ufeff{"a":1}')).toContain("line 1, column 1: an invisible character");
  });

  it("reports empty input as empty", ({ expect }) => {
    for (const text of ["", " \r\n\t"]) expect(parseFault(text)).toContain("is empty");
  });

  const cases: readonly [text: string, line: number, column: number, cause: string][] = [
    // V8 reports the cause and the position.
    ['{"a": 1,}', 1, 9, "expected double-quoted property name"],
    ['{\r\n"a": 1\r\n"b": 2}', 3, 1, "expected ',' or '}' after property value"],
    ['{"a": 1}\r{"a": 2}', 2, 1, "unexpected non-whitespace character after JSON"],
    ['{a: "x"}', 1, 2, "expected property name or '}'"],
    ['{"a": "b', 1, 9, "unterminated string"],
    ['{"a": "b\u0001c"}', 1, 9, "bad control character in string literal"],
    ['{"a": "US\\$"}', 1, 11, "bad escaped character"],
    // V8 reports no position.
    ['{\n  "a": [1,\n  ]\n}', 3, 3, "expected a value before ']'"],
    ['{"a": , "b": 1}', 1, 7, "expected a value before ','"],
    ['{"a": None}', 1, 7, "true, false or null"],
    ['{"a": nul}', 1, 7, "true, false or null"],
    ["undefined", 1, 1, "true, false or null"],
    ['{"a":', 1, 6, "the input ends unexpectedly"],
    ["[".repeat(100_000), 1, 100_001, "the input ends unexpectedly"],
    // V8 does not report the cause.
    ["{“member”: “ada”}", 1, 2, "a typographic quote (“)"],
    ['{"a": „x“}', 1, 7, "a typographic quote („)"],
    ['{"a":\u00a01}', 1, 6, "an invisible character (U+00A0)"],
    ['{\0"\0a\0"\0', 1, 2, "UTF-16"],
    ["{'a': 1}", 1, 2, "a single quote. Write"],
    ['{\r\n"a": 1, // one\r\n"b": 2}', 2, 9, "a comment"],
    ["'{member:ada}'", 1, 1, "a single quote around the JSON"],
    ["{member: ada, score: 42}", 1, 2, "A shell may have removed them"],
    ['{\\"a\\": 1}', 1, 2, "double-escaped"],
    ['{"a": $SCORE}', 1, 7, "an unexpanded variable"],
    ["member=ada%20b", 1, 1, "form data"],
    ["@scores.json", 1, 1, "--data-binary @file"],
    ["[object Object]", 1, 2, "JSON.stringify"],
  ];
  for (const [text, line, column, cause] of cases) {
    it(`finds the fault in ${JSON.stringify(text.slice(0, 40))}`, ({ expect }) => {
      const fault = parseFault(text);
      expect(fault).toContain(`is not valid JSON at line ${line}, column ${column}: `);
      expect(fault).toContain(cause);
    });
  }

  it("finds the position of an unexpected token anywhere in the text", async ({ expect }) => {
    await fc.assert(
      fc.property(fc.json(), fc.json(), (before, after) => {
        const column = `[${before},`.length + 1;
        expect(parseFault(`[${before},?${after}]`)).toContain(`at line 1, column ${column}: `);
      }),
    );
  });

  it("does not search for that position beyond 32 KiB", ({ expect }) => {
    const spaces = " ".repeat(32 * 1024 - 2);
    expect(parseFault(`[${spaces}?${spaces}]`)).toContain("at line 1, column 32768: ");
    expect(parseFault(`[${spaces} ?]`)).toBe("is not valid JSON");
  });

  it("quotes no letter of the text, because it may be secret", ({ expect }) => {
    for (const text of [
      '[{"id": QQQ}]',
      "QQQ",
      '{"a": "QQQ}',
      "{QQQ: 1}",
      '"a" QQQ',
      '["QQQ",]',
      `["${"Q".repeat(50)}", QQQ, "${"Q".repeat(50)}"]`,
      "QQQ at position 1",
      `[${" ".repeat(300_000)}QQQ]`,
    ]) {
      expect(parseFault(text)).toMatch(/^is not valid JSON[^Q]*$/);
    }
  });
});
