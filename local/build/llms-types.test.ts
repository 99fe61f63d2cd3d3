import { expect, it } from "vitest";
import { declarationsOf } from "./llms-types.ts";

it.for([
  ["key?: string | undefined;", "key?: string;"],
  ["user?: (() => string | undefined) | undefined;", "user?: (() => string | undefined);"],
  ["user?: () => string | undefined;", "user?: () => string | undefined;"],
  ["key: string | undefined;", "key: string | undefined;"],
  ["get(by: { id?: 1 | undefined }): 2 | undefined;", "get(by: { id?: 1 }): 2 | undefined;"],
])("drops `undefined` only from the optional members of %s", ([member, shown]) => {
  const text = declarationsOf([`interface Api { ${member} }`], /Api/, new Set());
  expect(text).toBe(`interface Api {\n  ${shown}\n}`);
});

it("describes a member by its docstring, not by a lint directive below it", () => {
  const source = "interface Api {\n/** Default: now. */\n// a directive\nsince: Date;\n}";
  expect(declarationsOf([source], /Api/, new Set())).toContain("// Default: now.\n  since: Date;");
});
