import { describe, it } from "vitest";
import { stripLua } from "./strip-lua.ts";

describe("stripping Lua", () => {
  it("removes comments and indentation, and keeps the first line and the line numbers", ({
    expect,
  }) => {
    const source = "#!lua flags=no-writes\n-- it's a header\nif a then\n  b() -- don't\nend\n";
    const stripped = "#!lua flags=no-writes\n\nif a then\nb()\nend\n";
    expect(stripLua(source)).toBe(stripped);
    expect(stripLua(stripped)).toBe(stripped);
  });

  it("leaves strings and block comments as they are", ({ expect }) => {
    for (const code of [
      "a = '-- b'",
      `a = "it's -- b"`,
      String.raw`a = 'b\' -- c'`,
      String.raw`a = 'b\\'`,
      "a = 'b\\\n  c'",
      "a = [[\n  -- b\n]]",
      "a = [=[ ]] -- b ]=]",
      "a = 1 --[[ it's\n  b ]] + 2",
      "a = b[c[1]] - -1",
    ]) {
      expect(stripLua(`  ${code} -- it's gone\n`)).toBe(`${code}\n`);
    }
  });
});
