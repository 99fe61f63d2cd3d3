import { describe, it } from "vitest";
import { slowExpressions } from "./slow-expressions.ts";

describe("the search for slow regular expressions", () => {
  it("finds literals, and expressions that are built from constants", ({ expect }) => {
    expect(slowExpressions("text.replace(/ +$/, ''); /^ +/.test(text);")).toEqual(["/ +$/"]);
    expect(slowExpressions(`const RUN = "a+"; new RegExp(\`^(\${RUN})*$\`);`)).toEqual([
      "/^(a+)*$/",
    ]);
  });

  it("accepts an exception only with a reason, and only on the next line", ({ expect }) => {
    const reason = "// Backtracking is harmless because names are short.";
    expect(slowExpressions(`${reason}\n/a+$/;\n/b+$/;`)).toEqual(["/b+$/"]);
    expect(slowExpressions("// Backtracking is harmless because\n/a+$/;")).toEqual(["/a+$/"]);
  });
});
